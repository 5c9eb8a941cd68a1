/** Reports what the first step of a job is waiting for. */
import { deadlineOf } from "#api/job-times.ts";
import type { Run } from "#api/kinds/run.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { whyNeverFits } from "#api/runtimes.ts";
import { isDedicated } from "#api/workspace-pod.ts";
import { pausesTimeout, type QueueFacts } from "#machines/job/queue.ts";
import type { JobFields } from "#machines/job/status.ts";
import { isActive } from "#machines/work/derive.ts";
import { parseTime } from "#util/time.ts";
import { keptFiles } from "#workflows/child-workspace.ts";
import { recordChildAfterMs } from "../children/observe.ts";
import { firstSeen, ifOwned } from "../run/context.ts";
import type { StepContext } from "../step/context.ts";
import { type JobContext, jobTimeoutMs, storedJob } from "./context.ts";

export function observeQueue(context: JobContext, job: JobFields): QueueFacts | undefined {
  const { now } = context;
  const step = firstStepOf(job);
  const run = step && ifOwned(context.runs.get(step.runName ?? ""));
  if (step === undefined || run === undefined || !isActive(step) || (run.status?.attempt ?? 0) > 0) {
    if (job.queuedSince === undefined) return undefined;
    // The start time comes from the clock of another node, which may be ahead.
    return { waitsFor: "Nothing", since: Math.min(now, parseTime(run?.status?.startTime) ?? now) };
  }
  if (job.queuedSince !== undefined) return { waitsFor: waitOf(context, run), since: now };
  // A short wait is not worth a status write, so the wait is recorded together with the existence of the Run.
  const isUrgent = context.hasPassed(deadlineOf(job, jobTimeoutMs(context)));
  if (step.startTime === undefined && !isUrgent) return undefined;
  const wasRecorded = job.queuedMs !== undefined || firstStepOf(storedJob(context) ?? {})?.startTime !== undefined;
  return { waitsFor: waitOf(context, run), since: wasRecorded ? now : createdAt(context, run) };
}

/** Returns when a step that uses an Action times out. Its timeout pauses with the job's timeout if it contains the first step. */
export function actionDeadline(context: StepContext): number | undefined {
  const { step, stepStatus, jobStatus } = context;
  if (step.timeoutMs === undefined) return undefined;
  const first = firstStepOf(jobStatus)?.runName;
  const containsFirst = first !== undefined && stepStatus.steps?.some(({ runName }) => runName === first);
  if (!containsFirst || stepStatus.startTime === undefined) return deadlineOf(stepStatus, step.timeoutMs);
  // Steps advance before their job, which may be about to record the wait.
  const queue = observeQueue(context, jobStatus);
  if (queue !== undefined && pausesTimeout(queue)) return undefined;
  return deadlineOf({ ...jobStatus, startTime: stepStatus.startTime }, step.timeoutMs);
}

/** Returns the first step that has a Run in this attempt. The steps that a Retry has kept ended before the attempt began. */
function firstStepOf(job: JobFields): StepStatus | undefined {
  const start = keptFiles(job) === undefined ? 0 : (parseTime(job.startTime) ?? 0);
  return job.steps
    ?.values()
    .flatMap((step) => step.steps ?? [step])
    .find(({ runName, completionTime }) => runName !== undefined && (parseTime(completionTime) ?? start) >= start);
}

/** `creationTimestamp` has only whole seconds, and this process may have started long after the Run was created. */
const createdAt = (context: JobContext, run: Run): number =>
  Math.min(firstSeen(context, run), (parseTime(run.metadata.creationTimestamp) ?? context.now) + recordChildAfterMs);

/** The reasons that a Run has on its way to a Pod. The scheduler reports a full pool only after half a minute. */
const passingReasons: readonly (string | undefined)[] = [undefined, "WorkspaceNotBound", "WorkspaceNotFound"];

function waitOf(context: JobContext, { spec, status }: Run): QueueFacts["waitsFor"] {
  const runtime = context.runtimeOf(spec.runtime);
  if (runtime === undefined) return "Runtime";
  if (whyNeverFits(spec, runtime) !== undefined) return "LargerPod";
  // The Run keeps returning from a Pod that does not claim it.
  if ((status?.assignmentEpoch ?? 0) > 1) return "PodStart";
  const workspace = ifOwned(context.workspaces.get(spec.workspace?.name ?? ""));
  if (workspace !== undefined && isDedicated(workspace))
    return workspace.status?.reason === "InsufficientCapacity" ? "OtherWork" : "PodStart";
  if (status?.reason === "InsufficientCapacity") return "OtherWork";
  const hasPods = (runtime.status?.readyReplicas ?? 0) > 0;
  return hasPods && passingReasons.includes(status?.reason) ? "OtherWork" : "PodStart";
}
