import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { KubeObject, New } from "#api/meta.ts";
import type { OwnResource } from "#api/resources.ts";
import { timestamp } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Informers } from "#controllers/informers.ts";
import type { Informer } from "#kube/informer.ts";
import { instanceFailedReasons } from "#machines/job-matrix.ts";
import type { ChildName, JobWorkflowEvent } from "#machines/job-workflow.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import { childWorkflowRunNameOf } from "#workflows/child-workflow-run.ts";
import type { JobPlan } from "#workflows/plan.ts";
import { bytesOf, jobBytes } from "./budget.ts";
import { continuedMarker, nextAttempt } from "./failure.ts";
import type { JobContext } from "./job-context.ts";
import { isTime } from "./observe-job.ts";
import { type Ending, type JobPassContext, observeNeeds } from "./observe-needs.ts";
import type { Found, Seen } from "./seen.ts";
import { firstSeen, observeAbsence, sightingDelayMs } from "./work/observe-child.ts";

type Child = KubeObject & { readonly status?: { readonly startTime?: string } };

export type BuiltChild<T extends Child> =
  | { readonly ok: true; readonly child: New<T> }
  | { readonly ok: false; readonly message: string; readonly waitsForRuntime?: true };

export type ChildResult = Pick<WorkflowRunStatus, "phase" | "reason" | "message" | "outputs">;

/** A kind of object that does all the work of a job. */
export interface ChildKind<T extends Child = Child> {
  readonly resource: OwnResource<T>;
  informer(informers: Informers): Informer<T>;
  find(seen: Seen, name: string): Found<T> | undefined;
  /** Returns the field of the job's status that records the child's name. */
  nameField(name: string): ChildName;
  /** Builds the child that a job's status names. */
  build(context: JobContext, work: JobPlan["work"], job: JobStatus): BuiltChild<T>;
  /** Returns the child's state in the terms of a WorkflowRun. It may be undefined until the child has ended. */
  result(child: T): ChildResult | undefined;
}

/** Returns the next event for a job whose work is one child object. */
export function observeCall(
  kind: ChildKind,
  context: JobContext,
  job: JobStatus,
  pass: JobPassContext,
): JobWorkflowEvent | undefined {
  const { ending, canStart } = pass;
  const { now } = context;
  switch (job.phase) {
    case "Waiting":
      return observeWaiting(kind, context, ending);
    case "Queued":
      if (ending !== undefined) return { type: "SKIP", ...ending, now };
      return canStart && isTime(job, now) ? observeDue(kind, context, job) : undefined;
    case "Running":
    case "Stopping":
      return observeChild(kind, context, job, pass);
    default:
      return undefined;
  }
}

function observeDue(kind: ChildKind, context: JobContext, job: JobStatus): JobWorkflowEvent | undefined {
  const built = kind.build(context, context.job.work, job);
  if (!built.ok && built.waitsForRuntime) {
    return job.reason === "RuntimeNotFound" ? undefined : { type: "RUNTIME_MISSING", message: built.message };
  }
  return { type: "START", ...nameOf(kind, context, job, job.collision ?? 0), now: context.now };
}

function nameOf(kind: ChildKind, { seen, job }: JobContext, { attempt = 1 }: JobStatus, collision: number): ChildName {
  const name = childWorkflowRunNameOf({ owner: seen.run, job: job.id, jobAttempt: attempt, collision });
  return kind.nameField(name);
}

function observeWaiting(
  kind: ChildKind,
  context: JobContext,
  ending: Ending | undefined,
): JobWorkflowEvent | undefined {
  const { now } = context;
  const needs = observeNeeds(context, ending);
  if (needs === "wait") return undefined;
  if (needs !== "ready") return needs.type === "SKIP" ? needs : { ...needs, ...continuedMarker(context) };
  const given = kind.build(context, context.job.work, { phase: "Waiting" });
  if (given.ok || given.waitsForRuntime) return { type: "READY", now };
  return { type: "CANNOT_START", reason: "ExpressionFailed", message: given.message, ...continuedMarker(context), now };
}

function observeChild(
  kind: ChildKind,
  context: JobContext,
  job: JobStatus,
  pass: JobPassContext,
): JobWorkflowEvent | undefined {
  const { stored, ending, budget } = pass;
  const { seen, now } = context;
  const name = job.workflowRunName ?? job.batchName ?? "";
  // The child was requested in this pass, so it cannot exist yet.
  if ((stored?.workflowRunName ?? stored?.batchName) !== name) return undefined;
  const found = kind.find(seen, name) ?? { kind: "absent" };
  if (found.kind !== "owned") {
    const child = {
      kind: kind.resource.kind,
      name,
      isTaken: found.kind === "foreign",
      isStopping: job.phase === "Stopping",
    };
    const nextName = () => nameOf(kind, context, job, (job.collision ?? 0) + 1);
    return observeAbsence(
      context,
      { ...child, nextName, cancel: ending && { type: "CANCEL", ...ending, now } },
      budget,
    );
  }
  return (
    observeEnd(kind, context, job, found.object, pass) ??
    (ending !== undefined && job.phase === "Running" ? { type: "CANCEL", ...ending, now } : undefined) ??
    observeChildStatus(context, job, found.object)
  );
}

function observeEnd(
  kind: ChildKind,
  context: JobContext,
  job: JobStatus,
  child: Child,
  { ending, budget }: JobPassContext,
): JobWorkflowEvent | undefined {
  const { now } = context;
  const { phase, reason, message, outputs } = kind.result(child) ?? { phase: "Pending" };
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
    return { type: "CHILD_FAILED", reason: known, message: why, ...left, ...continuedMarker(context), now };
  };
  const what = `${kind.resource.kind} ${child.metadata.name}`;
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
