import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { type CancelFacts, requestOnceReady, type StopRequest } from "#machines/job/cancel.ts";
import { type jobMachine, newJob } from "#machines/job/machine.ts";
import type { Slots } from "#machines/job/start.ts";
import type { JobFields, RetryFacts } from "#machines/job/status.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { CannotStartReason } from "#machines/step/status.ts";
import { parseTime } from "#util/time.ts";
import { chainOf } from "#workflows/plan.ts";
import { memberOf, progressOfNeeds } from "#workflows/values.ts";
import { hasTurn, whySuperseded } from "../concurrency/memberships.ts";
import { asks, ifResult } from "../conditions.ts";
import type { Budget } from "../status/budget.ts";
import { cleanupTimeSince } from "../step/cleanup.ts";
import type { Backlog } from "./backlog.ts";
import { headOf, type JobContext } from "./context.ts";
import { continuedMarker } from "./failure.ts";

/** Why the whole run must end, while it is ending. */
export interface Ending extends StopRequest {
  /** Jobs that check how other jobs ended (`if: always()`, `if: cancelled()`) still run. */
  readonly hasCleanupJobs?: true;
  /** When the run timed out, in milliseconds since the epoch. */
  readonly timedOutAt?: number | undefined;
}

/** The situation of a job during a pass. */
export interface JobPassContext {
  /** The job as stored in the API server. */
  readonly stored: JobStatus | undefined;
  /** Set while the run, or the job's matrix, is being ended. */
  readonly ending: CancelFacts | undefined;
  readonly slots: Slots;
  readonly backlog: Backlog;
  readonly budget: Budget;
}

/** Reports the run's request to stop, and the request of the job's matrix or concurrency group. */
export function cancelFacts(
  context: JobContext,
  ending: Ending | undefined,
  otherRequest?: StopRequest,
): CancelFacts | undefined {
  if (ending?.hasCleanupJobs !== true) return ending ?? otherRequest;
  const checksStatus = context.job.if?.asksStatus === true;
  return {
    reason: ending.reason,
    message: ending.message,
    allowsCleanup: true,
    checksStatus,
    ...(checksStatus && cleanupFacts(context, ending)),
    ...(otherRequest && { otherRequest }),
  };
}

function cleanupFacts(context: JobContext, { timedOutAt }: Ending): Partial<CancelFacts> {
  const { job, jobs } = context;
  const evaluate = (isStopping: boolean) => {
    const result = asks(job.if, () => ({ ok: true, values: headOf(context) }), progressOfNeeds(job, jobs, isStopping));
    return result.ok ? result.holds : undefined;
  };
  const needs = job.ancestors.map((id) => memberOf(jobs, id) ?? newJob());
  if (!needs.every(({ phase }) => hasEnded(phase))) return {};
  const value = evaluate(true);
  // A dependency that is slow to clean up must not use up the time of the job that reports it.
  const ends = needs.map(({ completionTime }) => parseTime(completionTime) ?? 0);
  return {
    ...(value !== undefined && { value }),
    ...(evaluate(false) && { trueWithoutStop: true }),
    ...(timedOutAt !== undefined && { cleanupUsedMs: cleanupTimeSince(Math.max(timedOutAt, ...ends), context) }),
  };
}

/** What the observers of a job look at. */
export interface JobSeen extends JobPassContext {
  readonly context: JobContext;
}

type NeedsSeen = Pick<JobSeen, "context" | "ending">;

/** The observers that every kind of job has. */
export const needsObservers = {
  CANCEL: ({ ending, context }: NeedsSeen) => ending && { ...ending, now: context.now },
  NEEDS_SEEN({ context: { job, jobs, instance, values, now } }: NeedsSeen) {
    const notSelected = values.dialect?.whyNotSelected(instance?.job ?? job.id);
    // A Stop skips a waiting job at once, so a dependency can end before its own dependencies have.
    const needs = job.ancestors.map((id) => (memberOf(jobs, id) ?? newJob()).phase);
    return { needs, ...(notSelected !== undefined && { notSelected }), now };
  },
  IF_EVALUATED: ({ context }: NeedsSeen) => observeIf(context, () => whyLeftOut(context)),
} satisfies Observers<typeof jobMachine, NeedsSeen>;

/** The observers of a job that occupies a slot. */
export const queueObservers = {
  GROUP_NOT_HELD: ({ context: { job, membership } }: JobSeen) =>
    job.concurrency === undefined || hasTurn(membership) || whySuperseded(membership) !== undefined ? undefined : {},
  SLOTS_SEEN: ({ slots, context }: JobSeen, { nextAttemptTime }: JobFields) => ({
    ...slots,
    isBackingOff: !context.hasPassed(parseTime(nextAttemptTime) ?? 0),
  }),
} satisfies Observers<typeof jobMachine, JobSeen>;

/** Evaluates a job's `if`. The job's other expressions may be evaluated only if it is true. */
export function observeIf(context: JobContext, findLeftOut: () => string | undefined) {
  const { job, jobs, isStopping, isSuspended, now } = context;
  const asked = asks(job.if, () => ({ ok: true, values: headOf(context) }), progressOfNeeds(job, jobs, isStopping));
  const dependencies = [...new Set([...job.needs, ...job.ancestors])].map((id) => {
    const { phase, continued } = memberOf(jobs, id) ?? newJob();
    return { id, phase, ...(continued && { continued }) };
  });
  const leftOut = asked.ok && asked.holds ? findLeftOut() : undefined;
  return {
    ...ifResult(job.if, asked),
    ...(!asked.ok && continuedMarker(context)),
    ...(leftOut !== undefined && { leftOut }),
    dependencies,
    // A job that was replaced must release its group without waiting for a Resume.
    isSuspended: isSuspended && whySuperseded(context.membership) === undefined,
    now,
  };
}

export interface StartError {
  readonly reason: CannotStartReason;
  readonly message: string;
}

/** Reports the error of the job's concurrency group, or else the error in its inputs. */
export function observeStartError(context: JobContext, findError: () => StartError | undefined) {
  const { membership, now } = context;
  const message = whySuperseded(membership);
  const error: StartError | undefined =
    message === undefined
      ? findError()
      : { reason: membership?.group ? (membership.reason ?? "Superseded") : "ExpressionFailed", message };
  return error && { ...error, ...continuedMarker(context), now };
}

export function retryFacts({ context: { job }, ending }: NeedsSeen): RetryFacts {
  if (job.retry === undefined) return {};
  const stepKinds = (chainOf(job)?.steps ?? []).flatMap(({ name, work: { kind } }) =>
    kind === "action" || kind === "gate" ? [{ name, kind }] : [],
  );
  return {
    retry: job.retry,
    isEnding: requestOnceReady(ending) !== undefined,
    ...(stepKinds.length > 0 && { stepKinds }),
  };
}

/** Returns why a job or a matrix instance that is ready to run is left out. */
export function whyLeftOut(context: JobContext): string | undefined {
  return context.values.dialect?.whyLeftOut(context.job, headOf(context));
}
