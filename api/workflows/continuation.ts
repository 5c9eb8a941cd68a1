/** Finds the later run that has taken over the work of a run, so that nobody repeats that work by accident. */

import { listOf } from "#util/list-of.ts";
import { parseTime } from "#util/time.ts";
import type { PlannedJob } from "../kinds/workflow-reuse.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { hasEnded } from "./phases.ts";
import { isTrial } from "./trials.ts";

/** Limits a search of the archive, because a frequent schedule can have archived very many runs since an old failure. */
export const maxLaterRuns = 500;

/** Returns the UID of the run that a run continues. A run that has ended without a plan has continued nothing. */
export function continuedUid({ spec, status }: WorkflowRun): string | undefined {
  if (hasEnded(status?.phase) && status?.reuse?.confirmed !== true) return undefined;
  return status?.reuse?.uid ?? spec.reuse?.uid;
}

/**
 * Returns the run that has continued a run, directly or through other runs. If there are several, a regular run takes
 * precedence over a trial, then a run that has not failed, and then the newest run.
 *
 * @param runsAfter returns the runs whose {@link continuedUid} is this UID
 */
export function continuationOf(
  run: WorkflowRun,
  runsAfter: (uid: string) => readonly WorkflowRun[],
): WorkflowRun | undefined {
  // The iteration of a Set includes the members that are added during it.
  const chain = new Set([run]);
  for (const { metadata, status } of chain) {
    const uids = [metadata.uid, status?.restoredFrom?.uid].filter((uid) => uid !== undefined);
    for (const later of uids.flatMap(runsAfter)) chain.add(later);
  }

  const createdAt = ({ metadata }: WorkflowRun) => parseTime(metadata.creationTimestamp) ?? 0;
  const later = [...chain].slice(1).filter((each) => runsUnfinishedJob(each, run));
  const regular = later.filter((each) => !isTrial(each));
  const candidates = (regular.length > 0 ? regular : later).sort((a, b) => createdAt(a) - createdAt(b));
  return candidates.findLast((each) => !hasEndedWithoutSuccess(each)) ?? candidates.at(-1);
}

/** A run with `onlyJobs` can leave out all the work that the earlier run has left. */
function runsUnfinishedJob(later: WorkflowRun, earlier: WorkflowRun): boolean {
  const { onlyJobs } = later.spec;
  if (onlyJobs === undefined) return true;

  const ids = new Set([...onlyJobs, ...plannedJobs(later, "Run")]);
  return Object.entries(earlier.status?.jobs ?? {}).some(([id, { phase }]) => ids.has(id) && phase !== "Succeeded");
}

const plannedJobs = ({ status }: WorkflowRun, decision: PlannedJob["decision"]): string[] =>
  status?.reuse?.jobs?.filter((job) => job.decision === decision).map(({ id }) => id) ?? [];

export const hasEndedWithoutSuccess = ({ status }: WorkflowRun): boolean =>
  hasEnded(status?.phase) && status?.phase !== "Succeeded";

/** Returns the words that follow the name of a continuing run, such as `(Succeeded)` or `(a trial, Failed)`. */
export function describeOutcome(later: WorkflowRun): string {
  const leftOut = plannedJobs(later, "LeaveOut");
  const trial = leftOut.length > 0 ? `a trial without ${listOf(leftOut, 3)}, ` : "a trial, ";
  return `(${isTrial(later) ? trial : ""}${later.status?.phase ?? "Pending"})`;
}

export const describeContinuation = (later: WorkflowRun, subject = "this run"): string =>
  `WorkflowRun ${later.metadata.name} ${describeOutcome(later)} has already continued ${subject}`;
