import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { KubeObject, New } from "#api/meta.ts";
import type { OwnResource } from "#api/resources.ts";
import type { Informers } from "#controllers/informers.ts";
import type { Informer } from "#kube/informer.ts";
import type { JobFields } from "#machines/job/status.ts";
import { instanceFailedReasons } from "#machines/job-matrix/machine.ts";
import type { ChildName, jobWorkflowMachine } from "#machines/job-workflow/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import type { CannotStartReason } from "#machines/step/status.ts";
import { timestamp } from "#util/time.ts";
import { childWorkflowRunNameOf } from "#workflows/child-workflow-run.ts";
import type { JobPlan } from "#workflows/plan.ts";
import {
  firstSeen,
  observeMissing,
  observeRefusal,
  observeTaken,
  ownedObject,
  type Requested,
  sightingDelayMs,
} from "../children/observe.ts";
import type { Found, Seen } from "../run/observed-state.ts";
import { bytesOf, jobBytes } from "../status/budget.ts";
import type { JobContext } from "./context.ts";
import { continuedMarker } from "./failure.ts";
import { type JobSeen, needsObservers, observeStartError, queueObservers, retryFacts } from "./observe-start.ts";

type Child = KubeObject & { readonly status?: { readonly startTime?: string } };

export interface NotBuilt {
  readonly ok: false;
  /** Default: ExpressionFailed. */
  readonly reason?: CannotStartReason;
  readonly message: string;
  readonly waitsForRuntime?: true;
}

export type BuiltChild<T extends Child> = { readonly ok: true; readonly child: New<T> } | NotBuilt;

export type ChildResult = Pick<WorkflowRunStatus, "reason" | "message" | "outputs"> &
  Pick<JobStatus, "artifacts" | "noRetry"> & { readonly succeeded: boolean };

/** A kind of object that does all the work of a job. */
export interface ChildKind<T extends Child = Child> {
  readonly resource: OwnResource<T>;
  informer(informers: Informers): Informer<T>;
  find(seen: Seen, name: string): Found<T> | undefined;
  /** Returns the field of the job's status that records the child's name. */
  nameField(name: string): ChildName;
  /** Builds the child that a job's status names. */
  build(context: JobContext, work: JobPlan["work"], job: JobFields): BuiltChild<T>;
  /** Returns the child's result, or undefined if the child has not finished. */
  result(child: T, job: JobFields, isStopping: boolean): ChildResult | undefined;
}

/** A job whose work is one child object. */
export interface CallSeen extends JobSeen {
  readonly kind: ChildKind;
}

export const jobWorkflowObservers: Observers<typeof jobWorkflowMachine, CallSeen> = {
  ...needsObservers,
  ...queueObservers,
  CANNOT_START: ({ kind, context }) =>
    observeStartError(context, () => {
      const built = kind.build(context, context.job.work, {});
      if (built.ok || built.waitsForRuntime) return undefined;
      return { reason: built.reason ?? "ExpressionFailed", message: built.message };
    }),
  INPUTS_RESOLVED: ({ context: { now } }) => ({ now }),
  RUNTIME_MISSING({ kind, context }, job) {
    const built = kind.build(context, context.job.work, job);
    return !built.ok && built.waitsForRuntime ? { message: built.message } : undefined;
  },
  DUE: (seen, job) => ({ ...nameOf(seen, job, job.collision ?? 0), now: seen.context.now }),
  CHILD_SUCCEEDED(seen, job) {
    const child = endedChild(seen, job);
    if (!child?.result.succeeded) return undefined;
    const { fits, end } = collect(seen, child);
    return fits ? end : undefined;
  },
  CHILD_FAILED(seen, job) {
    const child = endedChild(seen, job);
    if (child === undefined) return undefined;
    const { result, object } = child;
    const { fits, end } = collect(seen, child);
    if (result.succeeded && fits) return undefined;
    const what = `${seen.kind.resource.kind} ${object.metadata.name}`;
    const message = result.succeeded
      ? `the outputs of ${what} would exceed the size limit of the calling WorkflowRun's status`
      : notSucceeded(what, result);
    const reason = instanceFailedReasons.find((each) => each === result.reason) ?? "JobFailed";
    return { ...end, reason, message, ...continuedMarker(seen.context), ...retryFacts(seen) };
  },
  CHILD_ENDED(seen, job) {
    const child = endedChild(seen, job, true);
    return child && collect(seen, child).end;
  },
  NAME_TAKEN(seen, job) {
    const taken = observeTaken(seen.context, seen.kind.resource.kind, requested(seen, job));
    return taken && { ...taken, ...nameOf(seen, job, (job.collision ?? 0) + 1) };
  },
  CHILD_REFUSED: (seen, job) => observeRefusal(seen.context, requested(seen, job), seen.budget),
  CHILD_MISSING: (seen, job) => observeMissing(seen.context, requested(seen, job)),
  CHILD_SEEN(seen, job) {
    const child = ownedObject(requested(seen, job));
    if (child === undefined) return undefined;
    const since = firstSeen(seen.context, child);
    if (!seen.context.hasPassed(since + sightingDelayMs)) return undefined;
    if (child.metadata.name === job.opened?.batch?.name) return { startTime: timestamp(seen.context.now) };
    return { startTime: child.metadata.creationTimestamp ?? timestamp(since) };
  },
};

function nameOf(
  { kind, context: { seen, job } }: CallSeen,
  { attempt = 1, opened }: JobFields,
  collision: number,
): ChildName {
  if (opened?.batch && opened.attempt === attempt && collision === 0) return kind.nameField(opened.batch.name);
  const name = childWorkflowRunNameOf({ owner: seen.run, job: job.id, jobAttempt: attempt, collision });
  return kind.nameField(name);
}

function requested({ kind, context, stored }: CallSeen, job: JobFields): Requested<Child> | undefined {
  const name = job.workflowRunName ?? job.batchName;
  if (name === undefined || (stored?.workflowRunName ?? stored?.batchName) !== name) return undefined;
  return { name, found: kind.find(context.seen, name) ?? { kind: "absent" } };
}

interface EndedChild {
  readonly object: Child;
  readonly result: ChildResult;
}

function endedChild(seen: CallSeen, job: JobFields, isStopping = false): EndedChild | undefined {
  const object = ownedObject(requested(seen, job));
  const result = object && seen.kind.result(object, job, isStopping);
  return object && result && { object, result };
}

/** Reserves space for the outputs and artifacts of a finished child, and returns them if they fit. */
function collect(
  { budget, context: { now } }: CallSeen,
  { object, result: { outputs, artifacts, noRetry } }: EndedChild,
) {
  const fits = budget.take(jobBytes + bytesOf(outputs ?? {}) + (artifacts ? bytesOf(artifacts) : 0));
  const startTime = object.status?.startTime;
  const results = fits && { ...(outputs && { outputs }), ...(artifacts && { artifacts }) };
  return { fits, end: { ...(startTime !== undefined && { startTime }), ...results, ...(noRetry && { noRetry }), now } };
}
