import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isActive } from "#machines/work/derive.ts";
import type { GroupMemberships } from "../concurrency/memberships.ts";

/** Counts the jobs that use a slot under `spec.parallelism`, or the instances that use a slot under `max-parallel`. */
export class SlotUsage {
  readonly running = new Set<string>();
  /**
   * The jobs that have joined their concurrency group, but have not started. Without a slot, such a job could hold the
   * group while the job that has the slot waits for it, and the instances of a matrix would displace each other in the
   * group.
   */
  readonly reserved = new Set<string>();
  readonly #memberships: GroupMemberships;

  constructor(jobs: Iterable<readonly [string, JobStatus]>, memberships: GroupMemberships) {
    this.#memberships = memberships;
    for (const [id, status] of jobs) this.set(id, status);
  }

  get used(): number {
    return this.running.size + this.reserved.size;
  }

  set(id: string, status: JobStatus): void {
    this.delete(id);
    if (status.instances !== undefined || hasEnded(status.phase)) return;
    if (isActive(status)) this.running.add(id);
    else if (this.#memberships.of(id) !== undefined) this.reserved.add(id);
  }

  delete(id: string): void {
    this.running.delete(id);
    this.reserved.delete(id);
  }
}
