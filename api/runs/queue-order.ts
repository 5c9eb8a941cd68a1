/**
 * Predicts the order in which the Pending Runs of a Runtime start. Only the scheduler knows whose turn it is, so the
 * turns are derived from the Runs. A test compares the result with the scheduler's queue.
 */
import { parseTime } from "#util/time.ts";
import type { Run } from "../kinds/run.ts";
import { annotations } from "../labels.ts";

/** The annotations that decide the position of a Run. */
export const queueAnnotations: readonly string[] = [
  annotations.submitter,
  annotations.shareGroup,
  annotations.sequence,
  annotations.queueTime,
];

export const isPending = ({ status }: Run): boolean => (status?.phase ?? "Pending") === "Pending";

function entryOf(run: Run) {
  const { metadata, spec, status } = run;
  const [submitter = "", group = "", sequence, queueTime] = queueAnnotations.map((key) => metadata.annotations?.[key]);
  const createdAt = parseTime(metadata.creationTimestamp) ?? 0;
  return {
    run,
    submitter,
    group,
    createdAt,
    version: Number(metadata.resourceVersion) || 0,
    priority: spec.priority ?? 0,
    sequence: group === "" ? 0 : Number(sequence) || 0,
    queueTime: (group === "" ? undefined : parseTime(queueTime)) ?? createdAt,
    startedAt: isPending(run) ? undefined : parseTime(status?.startTime),
    retryAt: parseTime(status?.nextAttemptTime) ?? 0,
  };
}

type Entry = ReturnType<typeof entryOf>;

/** Creation times have whole seconds, so the order of the last writes replaces the order of arrival. */
const byProgressAndAge = (a: Entry, b: Entry): number =>
  b.sequence - a.sequence || a.queueTime - b.queueTime || a.version - b.version;

/** Takes one Run from each submitter or group in turn. A share goes to the end when it joins or starts a Run. */
function takeTurns(waiting: readonly Entry[], started: readonly Entry[], key: "submitter" | "group"): Entry[] {
  const startedByShare = Map.groupBy(started, (entry) => entry[key]);
  const shares = [...Map.groupBy(waiting, (entry) => entry[key])].map(([share, entries]) => {
    const own = startedByShare.get(share) ?? [];
    const joinedAt = entries.reduce((time, { createdAt }) => Math.min(time, createdAt), Number.POSITIVE_INFINITY);
    return {
      since: own.reduce((time, { startedAt = 0 }) => Math.max(time, startedAt), joinedAt),
      entries: key === "submitter" ? takeTurns(entries, own, "group") : entries,
    };
  });
  return shares
    .sort((a, b) => a.since - b.since)
    .flatMap(({ entries }) => entries.map((entry, round) => ({ entry, round })))
    .sort((a, b) => a.round - b.round)
    .map(({ entry }) => entry);
}

/**
 * Returns the Pending Runs, starting with the next Run. The Runs that are in a backoff come last.
 *
 * @param runs the unfinished Runs of one Runtime
 */
export function queueOf(runs: readonly Run[], now: number): Run[] {
  const entries = runs.map(entryOf).sort(byProgressAndAge);
  const started = entries.filter(({ startedAt }) => startedAt !== undefined);
  const pending = entries.filter(({ run }) => isPending(run));
  const delayed = pending.filter(({ retryAt }) => retryAt > now).sort((a, b) => a.retryAt - b.retryAt);
  const due = pending.filter(({ retryAt }) => retryAt <= now);
  const queued = [...Map.groupBy(due, ({ priority }) => priority)]
    .sort(([a], [b]) => b - a)
    .flatMap(([priority, waiting]) => {
      const alike = started.filter((entry) => entry.priority === priority);
      return takeTurns(waiting, alike, "submitter");
    });
  return [...queued, ...delayed].map(({ run }) => run);
}
