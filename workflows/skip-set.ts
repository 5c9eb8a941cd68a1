/** Selects the jobs that get a new result when a user skips failed jobs. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { JobPlan, RunValues, WorkflowPlan } from "./plan.ts";
import { instanceKeys, type Placed, type Rerun, type RetrySet } from "./retry-set.ts";
import { undoneJobs } from "./undone-jobs.ts";
import { memberOf } from "./values.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

interface SkipChoice {
  /** The skipped jobs, and the matrices of the skipped instances. */
  readonly selected: ReadonlySet<string>;
  /** The jobs whose gates must ask again. */
  readonly unapproved: readonly string[];
  readonly values: RunValues;
}

export interface SkipSet {
  /** The selected jobs, the repeated jobs, and the dependents of both. */
  readonly set: RetrySet;
  /** The jobs that must run again because of their gates, or because they were undone. */
  readonly repeated: ReadonlySet<string>;
}

export function skipSet(plan: WorkflowPlan, jobs: Jobs, { selected, unapproved, values }: SkipChoice): SkipSet {
  const repeated = new Set(unapproved);
  const skipped = new Set([...selected].filter((id) => !instancesOf(jobs, id).some(({ runs }) => runs)));
  for (;;) {
    const set = new Map<string, Rerun>();
    for (const [id, job] of plan.jobs) {
      const instances = instancesOf(jobs, id);
      const follows = (ids: ReadonlySet<string>) => job.ancestors.some((ancestor) => ids.has(ancestor));
      if (follows(selected)) set.set(id, "all");
      else if (selected.has(id)) set.set(id, instances.length > 0 ? instances : "all");
      else if (repeated.has(id) || (follows(repeated) && !staysSkipped(job, jobs))) set.set(id, "all");
    }
    const undone = undoneJobs({ plan, jobs, values, set, skipped });
    const added = undone.filter((id) => set.get(id) !== "all" && !repeated.has(id));
    if (added.length === 0) return { set, repeated };
    for (const id of added) repeated.add(id);
  }
}

/** Otherwise, the Skips of two jobs after the same gate would reverse each other. A job with a condition must evaluate it again. */
const staysSkipped = (job: JobPlan, jobs: Jobs): boolean =>
  memberOf(jobs, job.id)?.reason === "SkippedByUser" && job.if === undefined && !job.undoes?.length;

/** The instances that fail-fast cancelled run again, and the matrix then combines all of its instances again. */
const instancesOf = (jobs: Jobs, id: string): Placed[] =>
  instanceKeys(jobs, id).map((from) => {
    const { matrix, reason } = memberOf(jobs, from) ?? {};
    return { values: { ...matrix }, from, runs: reason === "InstanceFailed" };
  });
