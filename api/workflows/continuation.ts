/** Finds the later run that has taken over the work of a run, so that nobody repeats that work by accident. */

import { listOf } from "#util/list-of.ts";
import { parseTime } from "#util/time.ts";
import type { PlannedJob } from "../kinds/workflow-reuse.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { annotations } from "../labels.ts";
import { hasEnded } from "./phases.ts";
import { isTrial } from "./trials.ts";

/** Limits a search of the archive, because a frequent schedule can have archived very many runs since an old failure. */
export const maxLaterRuns = 500;

/** Returns the UID of the run that a run reuses. */
export const continuedUid = ({ spec, status }: WorkflowRun): string | undefined =>
  status?.reuse?.uid ?? spec.reuse?.uid;

/**
 * A run that has continued another run. If only its record was found, it has nothing but the recorded fields, and
 * `recordedIn` names the run that has the record.
 */
export type LaterRun = WorkflowRun & { readonly recordedIn?: string };

/**
 * Returns the run that has continued a run, directly or through other runs. If there are several, a regular run takes
 * precedence over a trial, then a run that has not failed, and then the newest run.
 *
 * @param runsAfter returns the runs whose {@link continuedUid} is this UID
 * @param counts selects the runs of `runsAfter` that count
 */
export function continuationOf(
  run: WorkflowRun,
  runsAfter: (uid: string) => readonly WorkflowRun[],
  counts: (later: WorkflowRun) => boolean = () => true,
): LaterRun | undefined {
  // The iteration of a Set includes the members that are added during it.
  const chain = new Set<LaterRun>([run]);
  for (const each of chain) {
    const found = [each.metadata.uid, each.status?.restoredFrom?.uid].flatMap((uid) => (uid ? runsAfter(uid) : []));
    const missing = recordsOf(each).filter(({ uid }) => !found.some(({ metadata }) => metadata.uid === uid));
    for (const later of found.filter(mayStartJobs).filter(counts)) chain.add(later);
    for (const record of missing) chain.add(recordedRun(record, each));
  }

  const createdAt = ({ metadata }: WorkflowRun) => parseTime(metadata.creationTimestamp) ?? 0;
  const later = [...chain].slice(1).filter((each) => runsUnfinishedJob(each, run));
  const regular = later.filter((each) => !isTrial(each));
  const candidates = (regular.length > 0 ? regular : later).sort((a, b) => createdAt(a) - createdAt(b));
  return candidates.findLast((each) => !each.recordedIn && !hasEndedWithoutSuccess(each)) ?? candidates.at(-1);
}

/** A run that has ended without a confirmed plan has continued nothing. */
const mayStartJobs = ({ status }: WorkflowRun): boolean =>
  !hasEnded(status?.phase) || status?.reuse?.confirmed === true;

/** An item of the annotation `continued-by`. */
interface ContinuationRecord {
  readonly name: string;
  readonly uid: string;
  readonly trial: boolean;
  /** The first UID of the annotated run, so that a run from a copied manifest ignores the record. */
  readonly continues: string;
}

const firstUid = ({ metadata, status }: WorkflowRun): string => status?.restoredFrom?.originalUid ?? metadata.uid;

/** A malformed annotation has no records. */
function recordsOf(run: WorkflowRun): ContinuationRecord[] {
  try {
    const records: ContinuationRecord[] = JSON.parse(run.metadata.annotations?.[annotations.continuedBy] ?? "[]");
    return records.filter(({ continues }) => continues === firstUid(run));
  } catch {
    return [];
  }
}

const recordedRun = ({ name, uid, trial }: ContinuationRecord, { metadata }: WorkflowRun): LaterRun => ({
  metadata: { name, uid },
  spec: trial ? { trial: {} } : {},
  recordedIn: metadata.name,
});

/** Returns the annotation with which a run remembers its continuation, unless there is nothing to add. */
export function continuationAnnotation(earlier: WorkflowRun, later: WorkflowRun): Record<string, string> | undefined {
  const { name, uid } = later.metadata;
  const records = recordsOf(earlier);
  const isNew = records.every((record) => record.uid !== uid);
  if (!isNew || !hasEndedWithoutSuccess(earlier) || !runsUnfinishedJob(later, earlier)) return undefined;

  const added = { name, uid, trial: isTrial(later), continues: firstUid(earlier) };
  return { [annotations.continuedBy]: JSON.stringify([...records, added]) };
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
export function describeOutcome(later: LaterRun): string {
  const leftOut = plannedJobs(later, "LeaveOut");
  const trial = leftOut.length > 0 ? `a trial without ${listOf(leftOut, 3)}, ` : "a trial, ";
  const phase = later.recordedIn ? "no longer in the cluster" : (later.status?.phase ?? "Pending");
  return `(${isTrial(later) ? trial : ""}${phase})`;
}

export const describeContinuation = (later: LaterRun, subject = "this run"): string =>
  `WorkflowRun ${later.metadata.name} ${describeOutcome(later)} has already continued ${subject}`;
