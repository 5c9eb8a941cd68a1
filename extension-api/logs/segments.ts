import type { Run } from "#api/kinds/run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { parseTime } from "#util/time.ts";
import { type LogPosition, podKey } from "./cursor.ts";

/** Consecutive attempts of a Run whose records are in the log of one Pod. */
export interface Segment {
  readonly pod: string;
  /** Known only for the Pod that the Run is assigned to. */
  readonly podUid: string | undefined;
  /** First and last attempt. */
  readonly from: number;
  readonly to: number;
  /** The Run is assigned to this Pod, or was when it ended. */
  readonly assigned: boolean;
  /** The Pod has not claimed the Run yet, so it has printed nothing for it. */
  readonly unclaimed?: true;
  /** The request fails without this Pod. The loss of any other Pod is reported in the log. */
  readonly required: boolean;
  /** When its first attempt started, by its node's clock, in milliseconds since the epoch. Undefined if unknown. */
  readonly startedMs: number | undefined;
  /** When its last attempt ended, in milliseconds since the epoch. Undefined while it is running. */
  readonly endedMs: number | undefined;
  /** The agent has printed the end marker of the last attempt, so a log without that marker has lost its end. */
  readonly hasEndMarker?: true;
}

/** An agent prints the marker before it reports a task's exit code, except for the chunks that run no program. */
function endMarkerOf({ spec: { mode } }: Run, exitCode: number | undefined): Pick<Segment, "hasEndMarker"> {
  const chunk = mode?.task?.chunk;
  const hasNoTaskLog = mode?.function ?? mode?.session ?? chunk?.items?.artifact ?? chunk?.copy ?? chunk?.combine;
  return exitCode === undefined || hasNoTaskLog ? {} : { hasEndMarker: true };
}

/**
 * Returns the segments of a Run's log: the finished attempts, and then the current assignment. Attempts may have run on
 * different Pods, and may return to an earlier Pod.
 *
 * @param only restricts the result to this attempt
 */
export function segmentsOf(run: Run, only?: number): Segment[] {
  const segments: Segment[] = [];
  const {
    attempts = [],
    assignedPod,
    assignedPodUID,
    attempt = 0,
    phase,
    startTime,
    completionTime,
  } = run.status ?? {
    phase: "Pending",
  };
  const add = (next: Segment) => {
    const last = segments.at(-1);
    if (last?.pod === next.pod) {
      segments[segments.length - 1] = { ...next, from: last.from, startedMs: last.startedMs };
    } else segments.push(next);
  };

  for (const { number, pod, startTime, endTime, exitCode } of attempts) {
    // The status keeps only the latest attempts, so look for older attempts on the Pod of the first recorded one.
    const from = segments.length === 0 ? 1 : number;
    if (pod === undefined) continue;

    const startedMs = from === number ? parseTime(startTime) : undefined;
    const endedMs = parseTime(endTime);
    const details = { startedMs, endedMs, ...endMarkerOf(run, exitCode) };
    add({ pod, podUid: undefined, from, to: number, assigned: false, required: false, ...details });
  }

  if (assignedPod !== undefined) {
    const from = (attempts.at(-1)?.number ?? 0) + 1;
    const to = Math.max(from, phase === "Scheduled" ? attempt + 1 : attempt);
    const endedMs = parseTime(completionTime);
    // Until the Pod claims the Run, the start time belongs to the previous attempt.
    const startedMs = attempt === from && phase !== "Scheduled" ? parseTime(startTime) : undefined;
    const isNew = phase === "Scheduled" && segments.at(-1)?.pod !== assignedPod;
    add({
      pod: assignedPod,
      podUid: assignedPodUID,
      from,
      to,
      assigned: true,
      required: true,
      startedMs,
      endedMs,
      ...endMarkerOf(run, run.status?.exitCode),
      ...(isNew && { unclaimed: true }),
    });
  }

  if (only === undefined) return segments;
  return segments
    .filter(({ from, to }) => from <= only && only <= to)
    .map(({ hasEndMarker, ...segment }) => {
      const startedMs = segment.from === only ? segment.startedMs : undefined;
      const marker = hasEndMarker && segment.to === only && { hasEndMarker };
      return { ...segment, from: only, to: only, required: true, startedMs, ...marker };
    });
}

/** Whether no more records will arrive, because the Run or the selected attempt has ended. */
export function hasLogEnded(run: Run, only?: number): boolean {
  const { phase, attempt = 0, attempts = [] } = run.status ?? { phase: "Pending" as const };
  if (isTerminal(phase)) return true;
  return only !== undefined && (attempt > only || attempts.some(({ number }) => number === only));
}

/** Returns the next segment to read, or undefined if everything has been delivered. */
export function segmentAt(segments: readonly Segment[], logPosition: LogPosition): Segment | undefined {
  return segments.find(({ to }) => to >= logPosition.attempt);
}

/**
 * Returns where to continue in a Pod's log. Returns undefined, meaning the beginning, if the position is in another
 * Pod's log.
 */
export function positionIn(podUid: string, { at }: LogPosition): string | undefined {
  return at?.pod === podKey(podUid) ? at.position : undefined;
}
