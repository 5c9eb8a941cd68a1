import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { JobCancelReason, JobSkipReason } from "#machines/job-status.ts";
import type { CannotStartReason } from "#machines/step-status.ts";
import { memberOf } from "#workflows/values.ts";
import type { Budget } from "./budget.ts";
import { whySuperseded } from "./concurrency/memberships.ts";
import { asks, notMet, progressOfNeeds, unsuccessful } from "./conditions.ts";
import { headOf, type JobContext } from "./job-context.ts";

/** Why the whole run must end, while it is ending. */
export interface Ending {
  readonly reason: JobCancelReason;
  readonly message: string;
  /** Jobs that check how other jobs ended (`if: always()`, `if: cancelled()`) still run. */
  readonly hasCleanupJobs?: true;
}

/** The situation of a job during a pass. */
export interface JobPassContext {
  /** The job as stored in the API server. */
  readonly stored: JobStatus | undefined;
  /** Set while the run, or the job's matrix, is being ended. */
  readonly ending: Ending | undefined;
  /** Whether another job may start. */
  readonly canStart: boolean;
  /** The run has to end, and will be notified in this pass after its jobs' results are known. */
  readonly isAboutToEnd: boolean;
  readonly budget: Budget;
}

/**
 * Returns what ends a job while the run is ending. A cleanup job is not ended. The job's `if` determines whether it is
 * a cleanup job, and is evaluated again if the job has already started.
 */
export function endingOf(ending: Ending | undefined, context: JobContext, { phase }: JobStatus): Ending | undefined {
  const { job, jobs } = context;
  if (ending?.hasCleanupJobs !== true || job.if?.asksStatus !== true) return ending;
  if (phase === "Waiting") return undefined; // it is evaluated when its turn comes
  const asked = asks(job.if, () => ({ ok: true, values: headOf(context) }), progressOfNeeds(job, jobs, true));
  return asked.ok && asked.holds ? undefined : ending;
}

/** The events for a job that will not run. */
export type Unready =
  | { readonly type: "SKIP"; readonly reason: JobSkipReason; readonly message: string; readonly now: number }
  | {
      readonly type: "CANNOT_START";
      readonly reason: CannotStartReason;
      readonly message: string;
      readonly now: number;
    };

/** Determines whether a job with dependencies may start now, later or never. This is the same for every kind of job. */
export function observeNeeds(context: JobContext, ending: Ending | undefined): "wait" | "ready" | Unready {
  const { job, jobs, now } = context;
  if (ending !== undefined) return { type: "SKIP", ...ending, now };
  const notSelected = context.values.dialect?.whyNotSelected(context.instance?.job ?? context.job.id);
  if (notSelected !== undefined) return { type: "SKIP", reason: "LeftOut", message: notSelected, now };
  const superseded = whySuperseded(context.membership);
  if (superseded !== undefined) {
    return {
      type: "CANNOT_START",
      reason: context.membership?.group ? "Superseded" : "ExpressionFailed",
      message: superseded,
      now,
    };
  }
  // Wait even if one dependency has already failed. Otherwise later jobs, such as cleanup jobs, would start while the other
  // dependencies are still running.
  const isReady = job.needs.every((id) => {
    const phase = memberOf(jobs, id)?.phase;
    return phase !== undefined && hasEnded(phase);
  });
  if (!isReady) return "wait";
  const bad = job.if?.asksStatus === true ? undefined : unsuccessful(job, jobs);
  if (bad !== undefined) {
    const [id, { phase }] = bad;
    const message = `it depends on job ${id}, which ended as ${phase}`;
    return { type: "SKIP", reason: "NeedsNotSucceeded", message, now };
  }
  const asked = asks(
    job.if,
    () => ({ ok: true, values: headOf(context) }),
    progressOfNeeds(job, jobs, context.isStopping),
  );
  if (!asked.ok) return { type: "CANNOT_START", reason: "ExpressionFailed", message: `if: ${asked.message}`, now };
  if (!asked.holds) return { type: "SKIP", reason: "ConditionNotMet", message: notMet(job.if), now };
  const leftOut = whyLeftOut(context);
  return leftOut === undefined ? "ready" : { type: "SKIP", reason: "LeftOut", message: leftOut, now };
}

/** Returns why a job or a matrix instance that is ready to run is left out. */
export function whyLeftOut(context: JobContext): string | undefined {
  const { job, instance, values } = context;
  if (job.strategy !== undefined && instance === undefined) return undefined;
  return values.dialect?.whyLeftOut(job, headOf(context));
}
