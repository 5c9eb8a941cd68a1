import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import type { jobMachine } from "#machines/job/machine.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import { hasStepToStart, isActive, noStepEnded } from "#machines/work/derive.ts";
import { formatDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import { checkStores, resolveArtifacts } from "#workflows/artifacts.ts";
import { stepsOf } from "#workflows/plan.ts";
import { stepCount } from "#workflows/run-size.ts";
import { observeRefusal, observeTaken, type Requested } from "../children/observe.ts";
import { type Budget, stepBytes } from "../status/budget.ts";
import { observeStopping } from "../step/cleanup.ts";
import { type ChainEnd, leftBehind, observeEnded, observeFinished } from "../step/observe-end.ts";
import { neverClaimed } from "../step/observe-script.ts";
import { stepRunners } from "../step/runners.ts";
import { jobStepList } from "../step/scope.ts";
import {
  crashIn,
  headOf,
  type JobContext,
  jobTimeoutMs,
  runtimeNameOf,
  startFailure,
  whyReplaced,
  whyUnavailable,
  workspaceNameOf,
  workspaceOf,
} from "./context.ts";
import { continuedMarker } from "./failure.ts";
import {
  type JobSeen,
  needsObservers,
  observeStartError,
  queueObservers,
  retryFacts,
  type StartError,
} from "./observe-start.ts";
import { podOf } from "./pod.ts";

/** A job with steps, and what its steps may do and refer to. */
export interface StepsSeen extends JobSeen {
  readonly stopping: readonly StoppingParent[];
  readonly end: () => ChainEnd;
}

export function stepsSeen(seen: JobSeen, job: JobStatus): StepsSeen {
  return { ...seen, stopping: observeStopping(seen.context, job), end: () => endOf(seen.context, job, seen.budget) };
}

export const jobObservers: Observers<typeof jobMachine, StepsSeen> = {
  ...needsObservers,
  ...queueObservers,
  BACKLOG_SEEN({ backlog: { inTransit, waitingForSlot }, context }) {
    const runtime = waitingForSlot.size > 0 ? runtimeNameOf(context) : undefined;
    const backlog = inTransit + (runtime?.ok ? (waitingForSlot.get(runtime.value) ?? 0) : 0);
    return backlog > 0 ? { backlog, inGroup: context.membership !== undefined } : undefined;
  },
  CANNOT_START: ({ context, budget }) =>
    observeStartError(context, () => missingPart(context) ?? exceededBudget(context, budget)),
  INPUTS_RESOLVED: ({ context: { job, now } }) => ({ steps: stepsOf(job).map(({ name }) => name), now }),
  DUE: ({ context: { now } }) => ({ now }),
  STEPS_FINISHED(seen, { steps = [] }) {
    const finished = observeFinished(steps, seen.end());
    return finished && { ...finished, ...retryFacts(seen) };
  },
  STEPS_ENDED(seen, { steps = [] }) {
    const ended = observeEnded(steps, seen.stopping, seen.end());
    return ended && { ...ended, ...retryFacts(seen) };
  },
  SUSPENSION_SEEN: ({ context: { isSuspended, now } }) => ({ isSuspended, now }),
  TIME_OUT({ context }, job) {
    const { now, hasPassed } = context;
    if (!hasPassed(jobDeadline(context, job))) return undefined;
    return { message: `the job took longer than ${formatDuration(jobTimeoutMs(context) ?? 0)}`, now };
  },
  WORKSPACE_LOST(seen, job) {
    const { context } = seen;
    const message = hasFiles(context, job) ? whyUnavailable(workspaceOf(context, job)) : undefined;
    if (message === undefined) return undefined;
    // Outputs reserve space in the status, so they are collected only between steps.
    return {
      message,
      ...(hasStepToStart(job.steps ?? []) && leftBehind(seen.end())),
      ...retryFacts(seen),
      now: context.now,
    };
  },
  EMPTY_WORKSPACE_LOST(seen, job) {
    const found = unusedWorkspace(seen, job)?.found;
    const message = found && whyReplaced(seen.context, found);
    return message === undefined ? undefined : { message, now: seen.context.now };
  },
  WORKSPACE_MISSING(seen, job) {
    const workspace = unusedWorkspace(seen, job);
    return workspace?.found.kind === "absent" && !seen.context.seen.refused.has(workspace.name) ? {} : undefined;
  },
  NAME_TAKEN: (seen, job) => observeTaken(seen.context, "PersistentWorkspace", unusedWorkspace(seen, job)),
  WORKSPACE_REFUSED(seen, job) {
    const { context, budget } = seen;
    const workspace = unusedWorkspace(seen, job);
    const failure = (workspace && startFailure(workspace.found)) ?? crashAtStart(context, job);
    if (failure !== undefined)
      return { reason: "PodStartFailed", message: budget.fit(failure), ...continuedMarker(context), now: context.now };
    const refusal = observeRefusal(context, workspace, budget);
    return refusal && { ...refusal, reason: "ChildRefused", ...continuedMarker(context) };
  },
};

/** Finds a missing prerequisite of a due job: the name of its Runtime, its services, its artifacts, or a store shared with their producers. */
function missingPart(context: JobContext): StartError | undefined {
  const { seen, plan, job, jobs } = context;
  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return { reason: "ExpressionFailed", message: `runs-on: ${runtime.message}` };
  const pod = podOf(context, runtime.value);
  if (!pod.ok) return { reason: "ExpressionFailed", message: pod.message };
  const artifacts = resolveArtifacts(job, jobs, headOf(context));
  if (!artifacts.ok) return { reason: artifacts.reason, message: artifacts.message };
  const ownerOf = (name: string) => storeOwner(seen.runtimeOf(name));
  return checkStores(job, ownerOf(runtime.value), plan.jobs, ownerOf, artifacts.inputs.values());
}

function exceededBudget({ job, instance }: JobContext, budget: Budget): StartError | undefined {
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

/** Returns the time at which a job times out, or undefined if the job has no timeout or has not started. */
export function jobDeadline(context: JobContext, job: JobFields): number | undefined {
  const timeoutMs = jobTimeoutMs(context);
  const start = parseTime(job.startTime);
  return timeoutMs === undefined || start === undefined ? undefined : start + timeoutMs;
}

/** Looks up a workspace that no step has used. A workspace that was requested or renamed in this pass cannot exist yet. */
function unusedWorkspace({ context, stored }: JobSeen, job: JobFields): Requested<PersistentWorkspace> | undefined {
  const isStored = stored?.steps !== undefined && stored.attempt === job.attempt && stored.collision === job.collision;
  if (!isStored || hasFiles(context, job)) return undefined;
  const name = workspaceNameOf(context, job);
  return { name, found: context.seen.workspaces.get(name) ?? { kind: "absent" } };
}

/** Reports a crashing service until the job's own steps begin. After that, the service has time to recover. */
function crashAtStart(context: JobContext, job: JobFields): string | undefined {
  const crash = crashIn(workspaceOf(context, job));
  if (crash === undefined) return undefined;
  const setup = stepsOf(context.job).filter(({ work }) => stepRunners[work.kind]?.startsServices(context, work));
  const ownSteps = job.steps?.filter((step) => !setup.some(({ name }) => name === step.name));
  return ownSteps?.some((step) => wasUsed(context, step)) ? undefined : crash;
}

const hasFiles = (context: JobContext, { steps = [] }: JobFields): boolean =>
  steps.some((step) => wasUsed(context, step));

/** Whether a Pod has claimed a step of this attempt, in which case there may be files to lose. */
function wasUsed(context: JobContext, step: Pick<StepStatus, "phase" | "runName" | "steps">): boolean {
  if (step.steps?.some((inner) => wasUsed(context, inner))) return true;
  if (!noStepEnded([step])) return true;
  const found = context.seen.runs.get(step.runName ?? "");
  return isActive(step) && found?.kind === "owned" && !neverClaimed(found.object);
}
