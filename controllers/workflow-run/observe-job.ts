import { formatDuration } from "#api/duration.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { hasStepToStart, isActive, noStepEnded } from "#machines/derive.ts";
import type { JobEvent } from "#machines/job.ts";
import { isCancelReason } from "#machines/job-status.ts";
import { cannotStartReasons, skipReasons } from "#machines/step-status.ts";
import { checkStores, resolveArtifacts } from "#workflows/artifacts.ts";
import { stepsOf } from "#workflows/plan.ts";
import { type Budget, stepBytes, stepCount } from "./budget.ts";
import { courseOf } from "./cleanup.ts";
import { continuedMarker, nextAttempt } from "./failure.ts";
import {
  headOf,
  type JobContext,
  jobTimeoutMs,
  runtimeNameOf,
  whyUnavailable,
  workspaceNameOf,
  workspaceOf,
} from "./job-context.ts";
import { type Ending, type JobPassContext, observeNeeds } from "./observe-needs.ts";
import { jobStepList } from "./steps/context.ts";
import { neverClaimed } from "./steps/observe-script.ts";
import { type ChainEnd, hasStopped, leftBehind, observeSum } from "./work/observe-chain.ts";

/** Returns the next event for a job, given the step statuses in `job`. */
export function observeJob(
  context: JobContext,
  job: JobStatus,
  { stored, ending, canStart, budget }: JobPassContext,
): JobEvent | undefined {
  const { now } = context;
  switch (job.phase) {
    case "Waiting":
      return observeWaiting(context, ending, budget);
    case "Queued":
      if (ending !== undefined) return { type: "SKIP", ...ending, now };
      return (
        observeWorkspace(context, job, stored, budget) ??
        (canStart && isTime(job, now) ? { type: "START", now } : undefined)
      );
    case "Running":
      return (
        observeSum(job.steps ?? [], endOf(context, job, budget), (why) => failing(context, job, ending, why)) ??
        (ending === undefined
          ? (observeTimeout(context, job) ?? observeWorkspace(context, job, stored, budget))
          : { type: "CANCEL", ...ending, now })
      );
    case "Suspended":
      return ending === undefined
        ? (observeTimeout(context, job) ?? observeLossAtGate(context, job))
        : { type: "CANCEL", ...ending, now };
    case "Stopping":
      return observeStopping(context, job, ending, budget);
    default:
      return undefined;
  }
}

/** Whether the next attempt is due. */
export const isTime = (job: JobStatus, now: number): boolean => now >= (parseTime(job.nextAttemptTime) ?? 0);

function observeWaiting(context: JobContext, ending: Ending | undefined, budget: Budget): JobEvent | undefined {
  const { job, now } = context;
  const needs = observeNeeds(context, ending);
  if (needs === "wait") return undefined;
  if (context.isSuspended && (needs === "ready" || needs.type !== "SKIP")) return undefined;
  if (needs !== "ready") return needs.type === "SKIP" ? needs : { ...needs, ...continuedMarker(context) };
  const failure = missingPart(context) ?? exceededBudget(context, budget);
  if (failure !== undefined) {
    const reason = cannotStartReasons.find((each) => each === failure.reason) ?? "ExpressionFailed";
    return { type: "CANNOT_START", reason, message: failure.message, ...continuedMarker(context), now };
  }
  return { type: "READY", steps: stepsOf(job).map(({ name }) => name), now };
}

/** Finds a missing prerequisite of a due job: the name of its Runtime, its artifacts, or a store shared with their producers. */
function missingPart(context: JobContext): { readonly reason: string; readonly message: string } | undefined {
  const { seen, plan, job, jobs } = context;
  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return { reason: "ExpressionFailed", message: `runs-on: ${runtime.message}` };
  const artifacts = resolveArtifacts(job, jobs, headOf(context));
  if (!artifacts.ok) return artifacts;
  const ownerOf = (name: string) => storeOwner(seen.runtimeOf(name));
  return checkStores(job, ownerOf(runtime.value), plan.jobs, ownerOf, artifacts.inputs.values());
}

function exceededBudget({ job, instance }: JobContext, budget: Budget): ReturnType<typeof missingPart> {
  const length = stepCount(job);
  // A matrix has already reserved space for all of its instances.
  if (instance !== undefined || budget.take(length * stepBytes)) return undefined;
  return {
    reason: "StatusTooLarge",
    message: `${length} more steps would exceed the size limit of the WorkflowRun's status`,
  };
}

const storeOwner = (runtime: { metadata: { name: string }; spec: object } | undefined) =>
  runtime && { name: runtime.metadata.name, spec: runtime.spec };

const endOf = (context: JobContext, job: JobStatus, budget: Budget): ChainEnd => ({
  stepList: jobStepList(context, job),
  outputs: context.job.outputs,
  continued: () => continuedMarker(context),
  budget,
  now: context.now,
});

/** Starts another attempt instead of failing, unless the run has to end anyway. */
function failing(
  context: JobContext,
  job: JobStatus,
  ending: Ending | undefined,
  why: Parameters<typeof nextAttempt>[2],
): JobEvent | undefined {
  return ending === undefined ? nextAttempt(context, job, why) : undefined;
}

function observeStopping(
  context: JobContext,
  job: JobStatus,
  ending: Ending | undefined,
  budget: Budget,
): JobEvent | undefined {
  if (!hasStopped(job.steps ?? [], courseOf(context, job))) return undefined;
  const why = { reason: skipReasons.find((each) => each === job.reason) ?? "StepFailed", message: job.message ?? "" };
  const again = isCancelReason(job.reason) ? undefined : failing(context, job, ending, why);
  return again ?? { type: "STEPS_ENDED", ...leftBehind(endOf(context, job, budget)) };
}

/** Returns the time at which a job times out, or undefined if the job has no timeout or is not running. */
export function jobDeadline(context: JobContext, job: JobStatus): number | undefined {
  const timeoutMs = jobTimeoutMs(context);
  const start = parseTime(job.startTime);
  return (job.phase !== "Running" && job.phase !== "Suspended") || timeoutMs === undefined || start === undefined
    ? undefined
    : start + timeoutMs;
}

function observeTimeout(context: JobContext, job: JobStatus): JobEvent | undefined {
  const { now } = context;
  const deadline = jobDeadline(context, job);
  if (deadline === undefined || now < deadline) return undefined;
  const message = `the job took longer than ${formatDuration(jobTimeoutMs(context) ?? 0)}`;
  return { type: "TIME_OUT", message, now };
}

function observeWorkspace(
  context: JobContext,
  job: JobStatus,
  stored: JobStatus | undefined,
  budget: Budget,
): JobEvent | undefined {
  const { seen, now } = context;
  // The workspace was requested or renamed in this pass, so it cannot exist yet.
  if (
    stored === undefined ||
    stored.phase === "Waiting" ||
    workspaceNameOf(context, stored) !== workspaceNameOf(context, job)
  ) {
    return undefined;
  }
  const name = workspaceNameOf(context, job);
  const found = workspaceOf(context, job);
  const gone = whyUnavailable(found);
  if (gone === undefined) return undefined;
  // Files that a step has used cannot be recovered, whatever object has the name now.
  if ((job.steps ?? []).some((step) => wasUsed(context, step))) {
    if (!hasStepToStart(job.steps ?? [])) return undefined;
    const again = nextAttempt(context, job, { reason: "WorkspaceLost", message: gone });
    if (again !== undefined) return again;
    return { type: "WORKSPACE_LOST", message: gone, ...leftBehind(endOf(context, job, budget)) };
  }
  switch (found.kind) {
    case "foreign": {
      const message = `a PersistentWorkspace named ${name} already exists and has a different owner`;
      return { type: "NAME_TAKEN", message, now };
    }
    case "absent": {
      const refusal = seen.refused.get(name);
      return refusal === undefined
        ? { type: "WORKSPACE_MISSING" }
        : { type: "WORKSPACE_REFUSED", message: budget.fit(refusal), now };
    }
    default:
      return { type: "REPLACE_WORKSPACE", message: gone, now };
  }
}

/**
 * Fails a gate whose job cannot continue because later steps would miss their files, so that the approver is not kept waiting.
 */
function observeLossAtGate(context: JobContext, job: JobStatus): JobEvent | undefined {
  const { steps = [] } = job;
  const gone = whyUnavailable(workspaceOf(context, job));
  const isMissed = steps.some((step) => wasUsed(context, step)) && steps.some(({ phase }) => phase === "Waiting");
  return gone === undefined || !isMissed ? undefined : { type: "WORKSPACE_LOST", message: gone, now: context.now };
}

/** Whether a Pod has claimed a step of this attempt, in which case there may be files to lose. */
function wasUsed(context: JobContext, step: Pick<StepStatus, "phase" | "runName" | "steps">): boolean {
  if (step.steps?.some((inner) => wasUsed(context, inner))) return true;
  if (!noStepEnded([step])) return true;
  const found = context.seen.runs.get(step.runName ?? "");
  return isActive(step) && found?.kind === "owned" && !neverClaimed(found.object);
}
