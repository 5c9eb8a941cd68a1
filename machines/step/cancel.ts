/** Decides whether a running step stops with its job or Action. */
import { type CleanupFacts, isCleanupAllowed, isPastCleanupDeadline } from "../work/cleanup.ts";
import { facts, type IfResult } from "../work/start.ts";

/** As on GitHub, `if` is evaluated again for a running step, so a step with `always()` is not cancelled. */
export type StepCancelFacts = CleanupFacts & Partial<Pick<IfResult, "checksStatus" | "value">>;

const isCleanupStep = (event: StepCancelFacts): boolean =>
  isCleanupAllowed(event) && event.checksStatus === true && event.value === true;

/** Whether the step ignores CANCEL. */
export const runsAsCleanup = (event: StepCancelFacts): boolean => isCleanupStep(event) && !isPastCleanupDeadline(event);

export const stepCancelGuards = {
  /**
   * The job or the Action has been stopping for 5 minutes plus the timeouts of its cleanup steps so far, not counting
   * suspensions and moves.
   */
  cleanupDeadlinePassed: (_: unknown, event: StepCancelFacts) => isPastCleanupDeadline(event),
  /**
   * `if` is not true or has no status function, the run is terminating, the files are lost, or the stop allows no
   * cleanup.
   */
  cannotRunAsCleanup: (_: unknown, event: StepCancelFacts) => !isCleanupStep(event),
};

/** The first branch of CANCEL for a running step. */
export const stopsAtCleanupDeadline = {
  guard: { type: "cleanupDeadlinePassed", params: facts<StepCancelFacts> },
  target: "Stopping",
  description: "The time for cleanup has run out, so even a cleanup step is asked to stop.",
  meta: { writer: "controller" },
} as const;
