import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { isInstalling } from "#api/runs/spec.ts";
import { reportsPodProblem } from "#api/runtimes/pod-problem.ts";
import { needsAction } from "#api/status/action-required.ts";
import { findCondition } from "#api/status/conditions.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import { blockingCondition } from "#sdk/workflows/tree-model.ts";
import type { UsedRuns } from "#sdk/workflows/used-runs.ts";
import { labelOf } from "./label.ts";
import type { Wait } from "./view.ts";

/** A wait is shown only after this long, because Pods normally need a second or two to start. */
export const longWaitMs = 5000;

/** Whether a Run is waiting for its dependencies, or to be scheduled. The scheduler may not have given a reason. */
export const isWaiting = ({ status }: Run): boolean =>
  (status?.phase ?? "Pending") === "Pending" || isInstalling(status);

/** Returns the waiting Runs that have a reason. The scheduler reports some reasons only after a delay. */
export function waitsOf(
  runs: Iterable<Run>,
  runtimes: Iterable<Runtime>,
  hasMultiple: boolean,
  used?: UsedRuns,
): Wait[] {
  const byName = new Map([...runtimes].map((runtime) => [keyOf(runtime, runtime.metadata.name), runtime]));
  const waits: Wait[] = [];
  for (const run of runs) {
    const { reason, message } = run.status ?? {};
    if (!isWaiting(run) || reason === undefined) continue;

    const problem = isInstalling(run.status) ? undefined : problemOf(byName.get(keyOf(run, run.spec.runtime)));
    const advice = reportsPodProblem(message)
      ? undefined
      : (problem ?? adviceFor(reason, { ...run, kind: "Run" }, message));
    const sentences = [message, advice].filter((one) => one !== undefined && one !== "");
    waits.push({ label: labelOf(run, hasMultiple, used), reason, text: sentences.join(". ") });
  }

  return waits;
}

const keyOf = ({ metadata }: Run | Runtime, name: string) => objectKey(metadata.namespace, name);

/** Returns the Runtime's explanation for Pods that are not becoming ready, if it has one. */
function problemOf(runtime: Runtime | undefined): string | undefined {
  const degraded = findCondition(runtime?.status?.conditions, "Degraded");
  return degraded?.status === "True" && degraded.reason !== "DisruptionBudgetRejected" ? degraded.message : undefined;
}

/** Tracks how long each Run has been waiting, so that only long waits are shown. */
export class WaitTracker {
  readonly #since = new Map<string, number>();

  /**
   * @param runs all known Runs
   * @param now the time of a monotonic clock, in milliseconds
   * @returns the Runs that have waited long enough to be shown, and the milliseconds until the next Run qualifies
   */
  update(runs: Iterable<Run>, now: number): { readonly long: Run[]; readonly nextMs: number | undefined } {
    const waiting = new Map([...runs].filter(isWaiting).map((run) => [run.metadata.uid, run]));
    for (const uid of this.#since.keys()) if (!waiting.has(uid)) this.#since.delete(uid);
    const long: Run[] = [];
    let nextMs: number | undefined;
    for (const [uid, run] of waiting) {
      const since = this.#since.get(uid) ?? now;
      this.#since.set(uid, since);
      const remainingMs = since + longWaitMs - now;
      if (remainingMs <= 0) long.push(run);
      else nextMs = Math.min(nextMs ?? remainingMs, remainingMs);
    }

    return { long, nextMs };
  }
}

/** Returns what is blocking a WorkflowRun, according to its condition. The displays find stuck jobs themselves. */
export function blockingWaits(run: WorkflowRun): Wait[] {
  const blocker = blockingCondition(run);
  if (blocker === undefined || needsAction(blocker)) return [];
  return [{ label: run.metadata.name, reason: blocker.reason, text: blocker.message }];
}
