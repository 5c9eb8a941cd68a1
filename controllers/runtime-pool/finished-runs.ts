/** Remembers the Runs that each pool has just finished, because a short Run can start and end between two passes. */
import type { Run } from "#api/kinds/run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { poolKey, workloadOf } from "#controllers/scheduler/workload.ts";
import { parseTime } from "#util/time.ts";
import { type FinishedRun, longRunMs } from "./growth.ts";

export class FinishedRuns {
  readonly #byPool = new Map<string, FinishedRun[]>();

  runChanged(old: Run | undefined, next: Run | undefined, now: number): void {
    if (old === undefined || isTerminal(old.status?.phase) || next === undefined) return;
    const start = parseTime(next.status?.startTime);
    const end = parseTime(next.status?.completionTime);
    if (start === undefined || end === undefined || next.spec.isolation === "Pod") return;

    const key = poolKey(next.metadata.namespace, next.spec.runtime);
    const runs = this.#byPool.get(key) ?? [];
    while (runs[0] !== undefined && runs[0].seenAt + longRunMs <= now) runs.shift();
    runs.push({ seenAt: now, durationMs: Math.max(0, end - start), requests: workloadOf(next, 0).requests });
    this.#byPool.set(key, runs);
  }

  of(key: string): readonly FinishedRun[] {
    return this.#byPool.get(key) ?? [];
  }

  forget(key: string): void {
    this.#byPool.delete(key);
  }
}
