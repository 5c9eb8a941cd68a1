import { errorMessage } from "#api/error-message.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { timestamp } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { instanceFailedReasons } from "#machines/job-matrix.ts";
import type { ChildName, JobWorkflowEvent } from "#machines/job-workflow.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import { type ChildWorkflowRunInput, childWorkflowRun, childWorkflowRunNameOf } from "#workflows/child-workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { callArguments } from "#workflows/github/plan/call.ts";
import { callOf } from "#workflows/plan.ts";
import { type Budget, bytesOf, jobBytes } from "./budget.ts";
import { nextAttempt, passedOver } from "./failure.ts";
import { buildBatch, endOfBatch } from "./job-batch.ts";
import { headOf, type JobContext } from "./job-context.ts";
import { isTime } from "./observe-job.ts";
import { type Ending, type JobPassContext, observeNeeds } from "./observe-needs.ts";
import { firstSeen, observeAbsence, sightingDelayMs } from "./work/observe-child.ts";

/** Returns the next event for a job that uses a Workflow or runs a Batch. */
export function observeCall(
  context: JobContext,
  job: JobStatus,
  { stored, ending, canStart, budget }: JobPassContext,
): JobWorkflowEvent | undefined {
  const { now } = context;
  switch (job.phase) {
    case "Waiting":
      return observeWaiting(context, ending);
    case "Queued":
      if (ending !== undefined) return { type: "SKIP", ...ending, now };
      return canStart && isTime(job, now) ? observeDue(context, job) : undefined;
    case "Running":
    case "Stopping":
      return observeChild(context, job, stored, ending, budget);
    default:
      return undefined;
  }
}

function observeDue(context: JobContext, job: JobStatus): JobWorkflowEvent | undefined {
  const { work } = context.job;
  const built = work.kind === "batch" ? buildBatch(context, work, job) : undefined;
  if (built?.ok === false && built.waitsForRuntime) {
    return job.reason === "RuntimeNotFound" ? undefined : { type: "RUNTIME_MISSING", message: built.message };
  }
  return { type: "START", ...nameOf(context, job, job.collision ?? 0), now: context.now };
}

function nameOf({ seen, job }: JobContext, { attempt = 1 }: JobStatus, collision: number): ChildName {
  const name = childWorkflowRunNameOf({ owner: seen.run, job: job.id, jobAttempt: attempt, collision });
  return job.work.kind === "batch" ? { batchName: name } : { workflowRunName: name };
}

function observeWaiting(context: JobContext, ending: Ending | undefined): JobWorkflowEvent | undefined {
  const { now } = context;
  const needs = observeNeeds(context, ending);
  if (needs === "wait") return undefined;
  if (needs !== "ready") return needs.type === "SKIP" ? needs : { ...needs, ...passedOver(context) };
  const { work } = context.job;
  const given = work.kind === "batch" ? buildBatch(context, work, { phase: "Waiting" }) : inputsOf(context);
  if (given.ok || "waitsForRuntime" in given) return { type: "READY", now };
  return { type: "CANNOT_START", reason: "ExpressionFailed", message: given.message, ...passedOver(context), now };
}

type Given =
  | ({ readonly ok: true } & Pick<ChildWorkflowRunInput, "inputs" | "caller">)
  | { readonly ok: false; readonly message: string };

/** Returns the values that the job passes to the Workflow. */
function inputsOf(context: JobContext): Given {
  const { githubRun } = context.values;
  try {
    if (githubRun !== undefined) return { ok: true, ...callArguments(context.job, githubRun, headOf(context)) };
  } catch (error) {
    return { ok: false, message: `with: ${errorMessage(error)}` };
  }
  const inputs: [string, string][] = [];
  for (const [name, template] of callOf(context.job)?.with ?? []) {
    const result = evaluateTemplate(template, headOf(context));
    if (!result.ok) return { ok: false, message: `with "${name}": ${result.message}` };
    inputs.push([name, result.value]);
  }
  return { ok: true, inputs: Object.fromEntries(inputs) };
}

/** Builds the child that a job's status names. Returns undefined if it can no longer be created. */
export function buildCall(
  context: JobContext,
  { attempt = 1, collision = 0 }: JobStatus,
): New<WorkflowRun> | undefined {
  const { seen, job } = context;
  const given = inputsOf(context);
  const workflow = callOf(job)?.workflow;
  if (workflow === undefined || !given.ok) return undefined;
  return childWorkflowRun({
    owner: seen.run,
    job: job.id,
    jobAttempt: attempt,
    collision,
    workflow,
    inputs: given.inputs,
    caller: given.caller,
  });
}

function observeChild(
  context: JobContext,
  job: JobStatus,
  stored: JobStatus | undefined,
  ending: Ending | undefined,
  budget: Budget,
): JobWorkflowEvent | undefined {
  const { seen, now } = context;
  const name = job.workflowRunName ?? job.batchName ?? "";
  const kind = job.batchName === undefined ? "WorkflowRun" : "Batch";
  // The child was requested in this pass, so it cannot exist yet.
  if ((stored?.workflowRunName ?? stored?.batchName) !== name) return undefined;
  const found = (kind === "Batch" ? seen.batches : seen.children)?.get(name) ?? { kind: "absent" };
  if (found.kind !== "owned") {
    const child = {
      kind,
      name,
      isTaken: found.kind === "foreign",
      isStopping: job.phase === "Stopping",
    };
    const nextName = () => nameOf(context, job, (job.collision ?? 0) + 1);
    return observeAbsence(
      context,
      { ...child, nextName, cancel: ending && { type: "CANCEL", ...ending, now } },
      budget,
    );
  }
  return (
    observeEnd(context, job, found.object, ending, budget) ??
    (ending !== undefined && job.phase === "Running" ? { type: "CANCEL", ...ending, now } : undefined) ??
    observeChildStatus(context, job, found.object)
  );
}

function observeEnd(
  context: JobContext,
  job: JobStatus,
  child: WorkflowRun | Batch,
  ending: Ending | undefined,
  budget: Budget,
): JobWorkflowEvent | undefined {
  const { now } = context;
  const { phase, reason, message, outputs } = (job.batchName === undefined
    ? (child as WorkflowRun).status
    : endOfBatch(child as Batch)) ?? { phase: "Pending" };
  if (!hasEnded(phase)) return undefined;
  const fits = budget.take(jobBytes + bytesOf(outputs ?? {}));
  const startTime = child.status?.startTime;
  const started = startTime === undefined ? {} : { startTime };
  const left = { ...started, ...(fits && outputs !== undefined && { outputs }) };
  if (job.phase === "Stopping") return { type: "CHILD_ENDED", ...left, now };
  const failed = (why: string): JobWorkflowEvent => {
    const known = instanceFailedReasons.find((each) => each === reason) ?? "JobFailed";
    const again = ending !== undefined ? undefined : nextAttempt(context, job, { reason: known, message: why });
    if (again !== undefined) return { ...again, ...started };
    return { type: "CHILD_FAILED", reason: known, message: why, ...left, ...passedOver(context), now };
  };
  const what = `${job.batchName === undefined ? "WorkflowRun" : "Batch"} ${child.metadata.name}`;
  if (phase === "Succeeded") {
    if (fits) return { type: "CHILD_SUCCEEDED", ...left, now };
    return failed(`the outputs of ${what} would exceed the size limit of the calling WorkflowRun's status`);
  }
  return failed(notSucceeded(what, { reason, message }));
}

/** Records that the child exists once it has reached the same minimum age as child Runs. */
function observeChildStatus(context: JobContext, job: JobStatus, child: KubeObject): JobWorkflowEvent | undefined {
  const since = firstSeen(context, child);
  if (job.phase !== "Running" || job.startTime !== undefined || context.now - since < sightingDelayMs) return undefined;
  return { type: "CHILD_SEEN", startTime: child.metadata.creationTimestamp ?? timestamp(since) };
}
