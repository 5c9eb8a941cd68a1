/** The time that a job, or a step that uses an Action, has for its cleanup steps. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { write } from "../lib/write.ts";
import type { Course } from "../step/start.ts";
import { facts } from "./start.ts";

/** How long cleanup may take, in milliseconds. GitHub allows the same time. */
export const cleanupMs = 300_000;

type CleanupTimes = Pick<JobStatus, "stopTime" | "pauseTime">;
type Of = { readonly context: { readonly status: CleanupTimes } };

export type SuspensionEvent =
  /** Whether the run, or a run that called it, is suspended. */
  { type: "SUSPENSION_SEEN"; isSuspended: boolean; now: number };

export const cleanupGuards = {
  /** The run is suspended, and the time for cleanup is still counting. */
  suspendedDuringCleanup: ({ context: { status } }: Of, { isSuspended }: SuspensionEvent) =>
    isSuspended && status.stopTime !== undefined && status.pauseTime === undefined,
  /** The run is no longer suspended, and the time for cleanup is paused. */
  resumedDuringCleanup: ({ context: { status } }: Of, { isSuspended }: SuspensionEvent) =>
    !isSuspended && status.pauseTime !== undefined,
};

/** Returns the branches of SUSPENSION_SEEN. */
export function pausesCleanup<Fields extends CleanupTimes>() {
  const pause = (fields: Fields, { now }: SuspensionEvent): Fields => ({ ...fields, pauseTime: timestamp(now) });
  const resume = (fields: Fields, { now }: SuspensionEvent): Fields => {
    const resumed = { ...fields, stopTime: timestamp(now - usedBeforePause(fields)) };
    delete resumed.pauseTime;
    return resumed;
  };
  return [
    {
      guard: { type: "suspendedDuringCleanup", params: facts<SuspensionEvent> },
      actions: write(pause),
      description: "No cleanup step can start while the run is suspended, so the time for cleanup is paused.",
      meta: { writer: "controller" },
    },
    {
      guard: { type: "resumedDuringCleanup", params: facts<SuspensionEvent> },
      actions: write(resume),
      description: "Cleanup continues with the time that was left.",
      meta: { writer: "controller" },
    },
  ] as const;
}

const usedBeforePause = ({ stopTime, pauseTime }: CleanupTimes): number =>
  (parseTime(pauseTime) ?? 0) - (parseTime(stopTime) ?? 0);

interface CleanupFacts {
  readonly isTerminating: boolean;
  readonly hasFiles: () => boolean;
  readonly hasPassed: (deadline: number) => boolean;
}

/** Determines which steps may run. Cleanup is possible only after a step has started, and only while the job's files exist. */
export function decideCourse(
  parent: CleanupTimes & Pick<JobStatus, "phase" | "steps">,
  { isTerminating, hasFiles, hasPassed }: CleanupFacts,
): Course {
  if (parent.phase !== "Stopping") return "continues";
  const since = parseTime(parent.stopTime);
  if (since === undefined) return "ends";
  const hasTime = parent.pauseTime === undefined ? !hasPassed(since + cleanupMs) : usedBeforePause(parent) < cleanupMs;
  const hasStarted = parent.steps?.some(({ phase }) => phase !== "Waiting" && phase !== "Skipped");
  return hasTime && !isTerminating && hasStarted && hasFiles() ? "cleans up" : "ends";
}
