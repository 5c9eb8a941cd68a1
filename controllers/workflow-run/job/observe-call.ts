import { instanceFailedReasons } from "#machines/job-matrix/machine.ts";
import type { ChildName, jobWorkflowMachine } from "#machines/job-workflow/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import { timestamp } from "#util/time.ts";
import { childWorkflowRunNameOf } from "#workflows/children/workflow-run.ts";
import { bytesOf, jobBytes } from "#workflows/runs/status-budget.ts";
import {
  observeMissing,
  observeRejection,
  observeTaken,
  ownedObject,
  type Requested,
  recordChildAfterMs,
} from "../children/observe.ts";
import { firstSeen } from "../run/context.ts";
import type { Child, ChildKind, ChildResult } from "./child-kind.ts";
import { childKinds } from "./child-kinds.ts";
import { budgetOf, type JobContext, storedJob } from "./context.ts";
import { needsObservers, observeStartError, queueObservers } from "./observe-start.ts";
import { continuedMarker, retryFacts } from "./observe-stop.ts";
import { readsIfFitting } from "./reads.ts";

/** The observers of a job whose work is one child object. */
export const jobWorkflowObservers: Observers<typeof jobWorkflowMachine, JobContext> = {
  ...needsObservers,
  ...queueObservers,
  CANNOT_START(context) {
    const built = kindOf(context).build(context, context.job.work, {});
    if (built.ok || built.waitsForRuntime) return undefined;
    return observeStartError(context, { reason: built.reason ?? "ExpressionFailed", message: built.message });
  },
  INPUTS_RESOLVED: ({ now }) => ({ now }),
  RUNTIME_MISSING(context, job) {
    const built = kindOf(context).build(context, context.job.work, job);
    return !built.ok && built.waitsForRuntime ? { message: built.message } : undefined;
  },
  DUE(context, job) {
    const { now } = context;
    const kind = kindOf(context);
    const earlier = kind.earlierChild?.(context);
    if (earlier === undefined) return { ...nameOf(context, job.collision ?? 0), now };
    return { ...kind.nameField(earlier), startTime: timestamp(now), now };
  },
  CHILD_SUCCEEDED(context) {
    const child = endedChild(context);
    if (!child?.result.succeeded) return undefined;

    const { fits, end } = collect(context, child);
    return fits ? end : undefined;
  },
  CHILD_FAILED(context) {
    const child = endedChild(context);
    if (child === undefined) return undefined;

    const { result, object } = child;
    const { fits, end } = collect(context, child);
    if (result.succeeded && fits) return undefined;

    const subject = `${kindOf(context).resource.kind} ${object.metadata.name}`;
    const message = result.succeeded
      ? `the outputs of ${subject} would exceed the size limit of the calling WorkflowRun's status`
      : notSucceeded(subject, result);
    const reason = instanceFailedReasons.find((each) => each === result.reason) ?? "JobFailed";
    const { retry } = context.job;
    const childFailures = (retry?.reasons ?? retry?.exitCodes) && kindOf(context).failures?.(object, context);
    return {
      ...end,
      reason,
      message,
      ...continuedMarker(context),
      ...retryFacts(context),
      ...(childFailures && { childFailures }),
      ...(result.wasReplaced && { wasReplaced: true }),
    };
  },
  CHILD_ENDED(context) {
    const child = endedChild(context, true);
    return child && collect(context, child).end;
  },
  NAME_TAKEN(context, job) {
    const taken = observeTaken(context, kindOf(context).resource.kind, requested(context));
    return taken && { ...taken, ...nameOf(context, (job.collision ?? 0) + 1) };
  },
  CHILD_REFUSED: (context) => observeRejection(context, requested(context)),
  CHILD_MISSING: (context) => observeMissing(context, requested(context)),
  CHILD_SEEN(context, job) {
    const child = ownedObject(requested(context));
    if (child === undefined) return undefined;

    const since = firstSeen(context, child);
    // If a stopped child were deleted before it is recorded, the job would start it again.
    const isUrgent = kindOf(context).isStopped?.(child);
    if (!isUrgent && !context.hasPassed(since + recordChildAfterMs)) return undefined;

    const isContinued = child.metadata.name === job.opened?.batch?.name;
    // `creationTimestamp` has only whole seconds.
    const childStart = child.status?.startTime ?? child.metadata.creationTimestamp ?? timestamp(since);
    const startTime = isContinued ? timestamp(context.now) : childStart;
    const wait = kindOf(context).wait(child, context);
    return { startTime, ...(wait && { wait }) };
  },
};

function kindOf({ job }: JobContext): ChildKind {
  const found = childKinds[job.work.kind];
  if (found === undefined) throw new RangeError(`job ${job.id} has no child object`);
  return found;
}

function nameOf(context: JobContext, collision: number): ChildName {
  const { run, job, jobStatus } = context;
  const { attempt = 1, opened } = jobStatus;
  if (opened?.batch && opened.attempt === attempt && collision === 0)
    return kindOf(context).nameField(opened.batch.name);

  const name = childWorkflowRunNameOf({ owner: run, job: job.id, jobAttempt: attempt, collision });
  return kindOf(context).nameField(name);
}

function requested(context: JobContext): Requested<Child> | undefined {
  const job = context.jobStatus;
  const stored = storedJob(context);
  const name = job.workflowRunName ?? job.batchName;
  if (name === undefined || (stored?.workflowRunName ?? stored?.batchName) !== name) return undefined;
  return { name, found: kindOf(context).find(context, name) ?? { kind: "absent" } };
}

interface EndedChild {
  readonly object: Child;
  readonly result: ChildResult;
}

function endedChild(context: JobContext, isStopping = false): EndedChild | undefined {
  const object = ownedObject(requested(context));
  const result = object && kindOf(context).result(object, context.jobStatus, isStopping);
  return object && result && { object, result };
}

/** Returns the outputs and artifacts of a finished child, if they fit into the status. */
function collect(context: JobContext, { object, result: { outputs, artifacts, noRetry } }: EndedChild) {
  const { now } = context;
  const bytes = jobBytes + bytesOf(outputs ?? {}) + (artifacts ? bytesOf(artifacts) : 0);
  const fits = budgetOf(context).fits(bytes);
  const record = readsIfFitting(context, kindOf(context).reads(object, context.job), bytes);
  const startTime = object.status?.startTime;
  const results = fits && { ...(outputs && { outputs }), ...(artifacts && { artifacts }), ...record };
  return { fits, end: { ...(startTime !== undefined && { startTime }), ...results, ...(noRetry && { noRetry }), now } };
}
