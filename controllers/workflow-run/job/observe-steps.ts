import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { deadlineOf, scriptsOf } from "#api/workflows/job-times.ts";
import type { jobMachine } from "#machines/job/machine.ts";
import { workspaceDueTime } from "#machines/job/retry.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { hasStepToStart, isActive, noStepEnded } from "#machines/work/derive.ts";
import { formatDuration } from "#util/duration.ts";
import { checkStores, resolveArtifacts } from "#workflows/artifacts/artifacts.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { gateOf, isCacheSave, stepsOf } from "#workflows/plan.ts";
import { stepCount } from "#workflows/runs/run-size.ts";
import { bytesOf, stepBytes } from "#workflows/runs/status-budget.ts";
import { checkSourceStore } from "#workflows/source/source.ts";
import { observeRejection, observeTaken, type Requested } from "../children/observe.ts";
import { observeStopping, observeSuspension } from "../step/cleanup.ts";
import { observeEnded, observeFinished, partialResult, type Sequence } from "../step/observe-end.ts";
import { neverClaimed } from "../step/observe-script.ts";
import { stepRunners } from "../step/runners.ts";
import { jobScope } from "../step/scope.ts";
import { queueKey } from "./backlog.ts";
import { budgetOf, type JobContext, jobTimeoutMs, jobValuesOf, storedJob } from "./context.ts";
import { hasEndedTooLate, hasTimedOut } from "./deadline.ts";
import { moveObservers } from "./observe-move.ts";
import { observeQueue } from "./observe-queue.ts";
import { whyCannotFetch } from "./observe-source.ts";
import { needsObservers, observeStartError, queueObservers, rejectionOf, type StartError } from "./observe-start.ts";
import { continuedMarker, retryFacts } from "./observe-stop.ts";
import { planJobPod } from "./pod.ts";
import { readsIfFitting, stepReads } from "./reads.ts";
import { stepResources } from "./resources.ts";
import { hasWithdrawnRun, replacingWorkspace } from "./unready-pod.ts";
import {
  crashIn,
  getsOwnPod,
  runtimeNameOf,
  startFailure,
  whyFilesLost,
  whyLeftEarly,
  whyReplaced,
  workspaceOf,
} from "./workspace.ts";

/** A longer timeout does not help a job that waits for one of these reasons, so its failure names the cause. */
const reasonsWithoutPod: readonly (string | undefined)[] = [
  "RuntimeNotFound",
  "NoReadyPods",
  "InsufficientCapacity",
  "RequestTooLarge",
];

/** The observers of a job with steps. */
export const jobObservers: Observers<typeof jobMachine, JobContext> = {
  ...needsObservers,
  ...queueObservers,
  ...moveObservers,
  BACKLOG_SEEN(context) {
    if (context.backlog === undefined) return undefined;

    const { inTransit, waitingForSlot } = context.backlog;
    const key = waitingForSlot.size > 0 ? queueKeyOf(context) : undefined;
    const backlog = inTransit + (waitingForSlot.get(key ?? "") ?? 0);
    return backlog > 0 ? { backlog, inGroup: context.membership !== undefined } : undefined;
  },
  CANNOT_START: (context) =>
    observeStartError(context, rejectionOf(context) ?? missingPart(context) ?? exceededBudget(context)),
  INPUTS_RESOLVED: ({ job, now }) => ({ steps: stepsOf(job).map(({ name }) => name), now }),
  DUE: ({ now }) => ({ now }),
  QUEUE_SEEN: observeQueue,
  STEPS_FINISHED(context, job) {
    const limit = () => ({ timeoutMs: jobTimeoutMs(context), deadline: deadlineOf(job, jobTimeoutMs(context)) });
    if (hasEndedTooLate(context, job, limit)) return undefined;

    const finished = observeFinished(context, sequenceOf(context));
    if (finished === undefined) return undefined;

    const reads = readsIfFitting(context, stepReads(context, job), bytesOf(finished));
    return { ...finished, ...reads, ...retryFacts(context) };
  },
  STEPS_ENDED(context) {
    const ended = observeEnded(context, sequenceOf(context), observeStopping(context));
    return ended && { ...ended, ...retryFacts(context) };
  },
  SUSPENSION_SEEN: observeSuspension,
  TIME_OUT(context, job) {
    const { now } = context;
    const timeoutMs = jobTimeoutMs(context);
    if (timeoutMs === undefined || !hasTimedOut(context, job, deadlineOf(job, timeoutMs))) return undefined;

    const wait = reasonsWithoutPod.includes(job.reason) ? `, and was still waiting: ${job.message}` : "";
    const message = `the job took longer than ${formatDuration(timeoutMs)}${wait}`;
    return { message: budgetOf(context).clip(message), now };
  },
  WORKSPACE_LOST(context, job) {
    const message = hasFiles(context, job) ? whyFilesLost(context, job) : undefined;
    if (message === undefined) return undefined;
    return {
      message,
      ...(onlySavesRemain(context, job) && { onlySavesRemain: true }),
      ...(hasStepToStart(job.steps ?? []) && partialResult(context, sequenceOf(context))),
      ...retryFacts(context),
      now: context.now,
    };
  },
  EMPTY_WORKSPACE_LOST(context, job) {
    const found = unusedWorkspace(context, job)?.found;
    const message = found && (whyReplaced(context, found) ?? whyLeftEarly(context, job) ?? whyWithdrawn(context));
    return message === undefined ? undefined : { message, now: context.now };
  },
  WORKSPACE_MISSING(context, job) {
    const workspace = unusedWorkspace(context, job);
    return workspace?.found.kind === "absent" && !context.rejections.has(workspace.name) ? {} : undefined;
  },
  NAME_TAKEN: (context, job) => observeTaken(context, "PersistentWorkspace", unusedWorkspace(context, job)),
  WORKSPACE_REFUSED(context, job) {
    const workspace = unusedWorkspace(context, job);
    const failure = (workspace && startFailure(workspace.found)) ?? crashIn(workspaceOf(context, job));
    if (failure !== undefined)
      return {
        reason: "PodStartFailed",
        message: budgetOf(context).clip(failure),
        ...(haveOwnStepsStarted(context, job) && { duringOwnSteps: true }),
        ...continuedMarker(context),
        now: context.now,
      };

    const rejection = observeRejection(context, workspace);
    return rejection && { ...rejection, reason: "ChildRefused", ...continuedMarker(context) };
  },
};

/** Reads the stored steps, because the step has already got a new Run in this reconcile. */
function whyWithdrawn(context: JobContext): string | undefined {
  const steps = scriptsOf({ ...storedJob(context) });
  return steps.some((step) => hasWithdrawnRun(context, step)) ? replacingWorkspace.message : undefined;
}

function queueKeyOf(context: JobContext): string | undefined {
  const runtime = runtimeNameOf(context);
  if (!runtime.ok || getsOwnPod(context, runtime.value)) return undefined;

  const resolvedResources = stepResources(context, runtime.value);
  return resolvedResources.ok ? queueKey(runtime.value, resolvedResources.resources) : undefined;
}

/**
 * Finds a missing prerequisite of a due job: the name of its Runtime, its services, its artifacts, or a store shared
 * with their producers.
 */
function missingPart(context: JobContext): StartError | undefined {
  const { plan, job, jobs } = context;
  const cannotFetch = whyCannotFetch(context);
  if (cannotFetch !== undefined) return { reason: "SourceFailed", message: cannotFetch };

  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return { reason: "ExpressionFailed", message: `runs-on: ${runtime.message}` };

  const pod = planJobPod(context, runtime.value);
  if (!pod.ok) return { reason: "ExpressionFailed", message: pod.message };

  const artifacts = resolveArtifacts(job, jobs, jobValuesOf(context));
  if (!artifacts.ok) return { reason: artifacts.reason, message: artifacts.message };

  const ownerOf = (name: string) => storeOwner(context.runtimeOf(name));
  const consumer = ownerOf(runtime.value);
  // Gates have no Runs, so they read no files.
  const sourceError = stepsOf(job).every(gateOf) ? undefined : checkSourceStore(context, consumer);
  return sourceError ?? checkStores(job, consumer, plan.jobs, ownerOf, artifacts.inputs.values());
}

function exceededBudget({ job, instance, runBudget }: JobContext): StartError | undefined {
  const length = stepCount(job);
  // A matrix has already checked the space for all of its instances.
  if (instance !== undefined || runBudget.fits(length * stepBytes)) return undefined;
  return {
    reason: "StatusTooLarge",
    message: `${length} more steps would exceed the size limit of the WorkflowRun's status`,
  };
}

const storeOwner = (runtime: { metadata: { name: string }; spec: object } | undefined) =>
  runtime && { name: runtime.metadata.name, spec: runtime.spec };

const sequenceOf = (context: JobContext): Sequence => ({
  scope: jobScope(context),
  outputs: context.job.outputs,
  continued: () => continuedMarker(context),
});

/**
 * Looks up a workspace that no step has used. A workspace that was requested or renamed in this reconcile cannot exist
 * yet.
 */
function unusedWorkspace(context: JobContext, job: JobFields): Requested<PersistentWorkspace> | undefined {
  const stored = storedJob(context);
  const isStored = stored?.steps !== undefined && stored.attempt === job.attempt && stored.collision === job.collision;
  if (!context.hasPassed(workspaceDueTime(job)) || !isStored || hasFiles(context, job)) return undefined;

  const name = workspaceNameOf(context.run, context.job.id, job);
  return { name, found: context.workspaces.get(name) ?? { kind: "absent" } };
}

/** The steps that set up the job's services do not count. */
function haveOwnStepsStarted(context: JobContext, { steps = [] }: JobFields): boolean {
  const setup = stepsOf(context.job).filter(({ work }) => stepRunners[work.kind]?.startsServices(context, work));
  return steps.some((step) => !setup.some(({ name }) => name === step.name) && wasUsed(context, step));
}

const hasFiles = (context: JobContext, { steps = [], savedFiles }: JobFields): boolean =>
  savedFiles !== undefined || steps.some((step) => wasUsed(context, step));

/** Whether a Pod has claimed a step of this attempt, in which case there may be files to lose. */
function wasUsed(context: JobContext, step: Pick<StepStatus, "phase" | "runName" | "steps">): boolean {
  if (step.steps?.some((inner) => wasUsed(context, inner))) return true;
  if (!noStepEnded([step])) return true;

  const found = context.runs.get(step.runName ?? "");
  return isActive(step) && found?.kind === "owned" && !neverClaimed(found.object);
}

/** Whether the steps that have yet to start only save caches. */
function onlySavesRemain({ job }: JobContext, { steps = [] }: JobFields): boolean {
  const waiting = stepsOf(job).filter((_, index) => steps[index]?.phase === "Waiting");
  return waiting.length > 0 && waiting.every(isCacheSave);
}
