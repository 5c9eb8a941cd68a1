/** Decides whether a running step stops with its job or Action. */
import { type CleanupFacts, isCleaningUp, isPastCleanupDeadline } from "../work/cleanup.ts";
import { facts, type IfResult } from "../work/start.ts";

/** As on GitHub, `if` is evaluated again for a running step, so a step with `always()` is not cancelled. */
export type StepCancelFacts = CleanupFacts & Partial<Pick<IfResult, "checksStatus" | "value">>;

export const runsAsCleanup = (event: StepCancelFacts): boolean =>
  isCleaningUp(event) && event.checksStatus === true && event.value === true;

export const stepCancelGuards = {
  /** The job or the Action has been stopping for 5 minutes, not counting suspensions. */
  cleanupDeadlinePassed: (_: unknown, event: StepCancelFacts) => isPastCleanupDeadline(event),
  /** `if` is not true or has no status function, the run is terminating, the files are lost, or the stop allows no cleanup. */
  cannotRunAsCleanup: (_: unknown, event: StepCancelFacts) => !runsAsCleanup(event),
};

/** Returns the branches of CANCEL, which share the given transition. */
export function unlessCleanupStep<const Transition extends object>(description: string, stop: Transition) {
  return [
    {
      ...stop,
      guard: { type: "cleanupDeadlinePassed", params: facts<StepCancelFacts> },
      description: "The time for cleanup has run out, so even a cleanup step is asked to stop.",
    },
    { ...stop, guard: { type: "cannotRunAsCleanup", params: facts<StepCancelFacts> }, description },
  ] as const;
}
