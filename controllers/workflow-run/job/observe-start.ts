import { hasFirstRules, rulesVersionOf } from "#api/workflows/rules-version.ts";
import { type jobMachine, newJob } from "#machines/job/machine.ts";
import type { Comparison, Slots } from "#machines/job/start.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { JobStartReason } from "#machines/step/status.ts";
import { parseTime } from "#util/time.ts";
import type { ConditionResult } from "#workflows/expressions/evaluate.ts";
import { isComparison, isImplicitJob } from "#workflows/plan.ts";
import { isSameSource, sourceOf, usedInstallations } from "#workflows/reuse/compare-job.ts";
import { configMapKeys } from "#workflows/reuse/job-reads.ts";
import { selectionOf } from "#workflows/reuse/selection.ts";
import { followsReplacedJob, memberOf, progressOfNeeds, withReplacedAsFailed } from "#workflows/values/values.ts";
import { holdsGroup, rejectionReason, whySuperseded } from "../concurrency/memberships.ts";
import { evaluateIf, ifResult } from "../conditions.ts";
import { type JobContext, type Jobs, jobValuesOf } from "./context.ts";
import { alreadyFetchedCommit, isSourcePending, sourceFailure } from "./observe-source.ts";
import { cancelFacts, continuedMarker } from "./observe-stop.ts";

/** The observers that every kind of job has. */
export const needsObservers = {
  CANCEL(context: JobContext) {
    const facts = cancelFacts(context);
    return facts && { ...facts, now: context.now };
  },
  NEEDS_SEEN(context: JobContext) {
    const { run, plan, job, jobs, instance, values, now } = context;
    const id = instance?.job ?? job.id;
    const selection = selectionOf(plan, run.spec, { ...job, id }, values.dialect);
    // A Stop skips a waiting job at once, so a dependency can end before its own dependencies have.
    const needs = job.ancestors.map((id) => (memberOf(jobs, id) ?? newJob()).phase);
    return {
      needs,
      ...(isSourcePending(context) && { isSourcePending: true }),
      ...(isReusePending(context) && { isReusePending: true }),
      ...((selection.onlyJobs ?? selection.githubJobs) && { selection }),
      now,
    };
  },
  IF_EVALUATED: (context: JobContext) => observeIf(context, () => [context]),
  SOURCE_FAILED(context: JobContext) {
    const failure = sourceFailure(context);
    return failure && { ...failure, ...continuedMarker(context), now: context.now };
  },
} satisfies Observers<typeof jobMachine, JobContext>;

/** The observers of a job that occupies a slot. */
export const queueObservers = {
  GROUP_NOT_HELD(context: JobContext) {
    const { job, membership } = context;
    if (job.concurrency === undefined || holdsGroup(membership) || whySuperseded(membership) !== undefined)
      return undefined;
    // A job that must not start would cancel or displace another member.
    return rejectionOf(context) === undefined ? {} : undefined;
  },
  GROUP_REJECTED(context: JobContext) {
    const { membership, now } = context;
    const message = whySuperseded(membership);
    if (message === undefined) return undefined;

    return { reason: rejectionReason(membership), message, ...continuedMarker(context), now };
  },
  SUPERSEDED: ({ membership }: JobContext) => (whySuperseded(membership) === undefined ? undefined : {}),
  SLOTS_SEEN: (context: JobContext, { nextAttemptTime }: JobFields) => ({
    ...slotFacts(context),
    isBackingOff: !context.hasPassed(parseTime(nextAttemptTime) ?? 0),
  }),
} satisfies Observers<typeof jobMachine, JobContext>;

export const slotFacts = ({ slots, isSuspended, isRunAboutToEnd }: JobContext): Slots => ({
  ...slots,
  isSuspended,
  isAboutToEnd: isRunAboutToEnd,
});

/**
 * Evaluates a job's `if`. The job's other expressions may be evaluated only if it is true.
 * @param members returns the job itself, or the instances of a matrix
 */
export function observeIf(context: JobContext, members: () => readonly JobContext[]) {
  const { job, jobs, instance, runStop, isSuspended, now } = context;
  const isStopping = runStop?.hasCleanupJobs === true;
  // The condition applies to a matrix as a whole, and was true when the matrix started. It can be false after a Skip.
  const result: ConditionResult = instance ? { ok: true, holds: true } : evaluateIn(context, isStopping);
  const dependencies = [...new Set([...job.needs, ...job.ancestors])].map((id) => {
    const { phase, continued } = memberOf(jobs, id) ?? newJob();
    return { id, phase, ...(continued && { continued }) };
  });
  return {
    ...ifResult(job.if, result),
    ...(!result.ok && continuedMarker(context)),
    ...(result.ok && result.holds && observeWork(context, members())),
    dependencies,
    ...(followsReplacedJob(job, jobs) && { valueIfCancelled: instance !== undefined || ignoresReplacement(context) }),
    isSuspended,
    ...(whySuperseded(context.membership) !== undefined && { isRejectedByGroup: true }),
    now,
  };
}

function evaluateIn(context: JobContext, isCancelled: boolean): ConditionResult {
  const { job, jobs } = context;
  return evaluateIf(
    job.if,
    () => ({ ok: true, values: jobValuesOf(context) }),
    progressOfNeeds(job, jobs, isCancelled),
  );
}

/** The conditions of a run that started before 0.7.0 expect a replaced job to fail, so they must also allow that. */
function ignoresReplacement(context: JobContext): boolean {
  const holdsWith = (jobs: Jobs) => ifResult(context.job.if, evaluateIn({ ...context, jobs }, true)).value === true;
  const expectsFailure = hasFirstRules({ rulesVersion: rulesVersionOf(context.run) });
  return holdsWith(context.jobs) && (!expectsFailure || holdsWith(withReplacedAsFailed(context.jobs)));
}

export interface StartError<Reason extends JobStartReason = JobStartReason> {
  readonly reason: Reason;
  readonly message: string;
}

export const rejectionOf = (context: JobContext): StartError | undefined =>
  context.values.dialect?.rejection(context.job, jobValuesOf(context));

/** Reports an error in the job's inputs. */
export function observeStartError<Reason extends JobStartReason>(
  context: JobContext,
  error: StartError<Reason> | undefined,
) {
  return error && { ...error, ...continuedMarker(context), now: context.now };
}

/** Reports the facts that can leave a job without work, although its condition is true. */
function observeWork(context: JobContext, members: readonly JobContext[]) {
  const exclusions = members.map((member) => member.values.dialect?.whyLeftOut(member.job, jobValuesOf(member)));
  const fetchedCommit = alreadyFetchedCommit(context);
  return {
    ...(exclusions.some((each) => each !== undefined) && { exclusions }),
    ...(fetchedCommit !== undefined && { fetchedCommit }),
    ...(isComparison(context.job) && { comparison: observeComparison(context) }),
  };
}

/** A stopping run makes no plan, so its cleanup jobs must not wait for one. */
function isReusePending({ reuse, runStop, plan, job, currentSource }: JobContext): boolean {
  if (reuse === undefined || reuse.confirmed || runStop !== undefined) return false;
  return isComparison(job) ? plan.source !== undefined && currentSource === undefined : !isImplicitJob(job);
}

function observeComparison({ plan, earlier, currentSource }: JobContext): Comparison {
  const compiled = earlier?.compiled;
  return {
    isSameSource: isSameSource(compiled && sourceOf(compiled), currentSource),
    readsConfigMaps: plan.jobs.values().some((job) => configMapKeys(plan, job).length > 0),
    usedInstallations: compiled !== undefined && usedInstallations(compiled.run).length > 0,
  };
}
