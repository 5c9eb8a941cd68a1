/** Creates a WorkflowAction with the caller's identity, and waits for its result. */

import type {
  WorkflowAction,
  WorkflowActionParameters,
  WorkflowActionSpec,
  WorkflowActionVerb,
} from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { Unnamed } from "#api/meta.ts";
import { labelValue } from "#api/names.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { Cause } from "#api/status/causes.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound, StatusError } from "#kube/transport.ts";
import { DeletedError, watchObject } from "#kube/watch-object.ts";
import type { ActionFailureReason } from "#machines/workflow-action/machine.ts";
import type { Clock, Random } from "#system/ports.ts";
import { createOnce, keyedName } from "../cluster/create-once.ts";
import { readUserName } from "../cluster/user.ts";
import type { ClientContext } from "../context.ts";

/** The error codes of an action, with their HTTP statuses. */
export const actionErrorStatus = {
  InvalidArgument: 400,
  PermissionDenied: 403,
  NotFound: 404,
  FailedPrecondition: 409,
  Cancelled: 499,
  DeadlineExceeded: 504,
} as const;
export type ActionErrorCode = keyof typeof actionErrorStatus;

const codes: Readonly<Record<ActionFailureReason, ActionErrorCode>> = {
  WorkflowNotFound: "NotFound",
  ApprovalDenied: "PermissionDenied",
  WorkflowCompleted: "FailedPrecondition",
  WorkflowNotCompleted: "FailedPrecondition",
  CannotSkipJob: "FailedPrecondition",
  CannotContinueJob: "FailedPrecondition",
  WorkflowContinued: "FailedPrecondition",
  CleanupHasRun: "FailedPrecondition",
  ArtifactMissing: "FailedPrecondition",
  ArtifactExpired: "FailedPrecondition",
  NameCollision: "FailedPrecondition",
  ChildRefused: "FailedPrecondition",
  NothingToResume: "InvalidArgument",
  NothingToStop: "InvalidArgument",
  NothingToSkip: "InvalidArgument",
  NothingToRetry: "InvalidArgument",
  InvalidNodeFieldSelector: "InvalidArgument",
  InvalidOutputParameters: "InvalidArgument",
  InvalidInputs: "InvalidArgument",
  UnsupportedAction: "InvalidArgument",
};

/**
 * An action on a WorkflowRun was rejected, or its result is unknown.
 *
 * What to do: show the message. You can inspect the WorkflowAction that `action` names later.
 */
export class ActionError extends Error {
  override readonly name = "ActionError";
  /** The category of the error, such as `NotFound` or `FailedPrecondition`. */
  readonly code: ActionErrorCode;
  /** Why the controller rejected the action. Undefined if the action has no result. */
  readonly reason: string | undefined;
  /** The name of the WorkflowAction. Undefined if none was created. */
  readonly action: string | undefined;
  /** Machine-readable details of the rejection. */
  readonly causes: Cause[];

  constructor(
    code: ActionErrorCode,
    message: string,
    more: { reason?: string; action?: string; causes?: Cause[]; cause?: unknown } = {},
  ) {
    super(message, { cause: more.cause });
    this.code = code;
    this.reason = more.reason;
    this.action = more.action;
    this.causes = more.causes ?? [];
  }
}

export interface ActionRequest {
  readonly namespace: string;
  /** The name of the WorkflowRun or, if the client reads the archive, the UID of an archived run. */
  readonly name: string;
  readonly action: WorkflowActionVerb;
  readonly parameters?: WorkflowActionParameters;
  /** An idempotency key, for a client that repeats requests. */
  readonly key?: string;
}

export interface RequestOptions {
  /** How long to wait for the result, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number;
  /** Whether to wait for the result. Without waiting, the caller needs only the create permission. Default: true. */
  readonly wait?: boolean;
  /** Aborting this signal stops waiting. An `AbortSignal.timeout` is reported as the caller's deadline. */
  readonly signal?: AbortSignal;
}

export interface PerformedAction {
  readonly action: WorkflowAction;
  /** The run after the action. Undefined if the caller did not wait or may not read the run. */
  readonly run?: WorkflowRun;
}

export interface RequestDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
}

/** How long front ends wait for a result. */
export const resultTimeoutMs = 30_000;

/**
 * Creates a WorkflowAction and waits for its result.
 *
 * @throws ActionError if the action fails or has no result; StatusError if the API server rejects it
 */
export async function performAction(
  request: ActionRequest,
  deps: RequestDeps,
  { timeoutMs = resultTimeoutMs, wait = true, signal }: RequestOptions = {},
): Promise<PerformedAction> {
  const { client } = deps;
  const [target, creator] = await Promise.all([resolveTarget(request, client), orUnknown(readUserName(client))]);
  const created = await createAction(
    actionFor({ ...request, name: target.name }, target.uid, creator),
    request,
    client,
  );
  if (!wait) return { action: created };

  const action = await waitForResult(created, deps, timeoutMs, signal);
  const { reason, message = "", causes = [], phase } = action.status ?? { phase: "Pending" };
  if (phase === "Failed") {
    const code = codes[reason as ActionFailureReason] ?? "FailedPrecondition";
    throw new ActionError(code, message, {
      action: action.metadata.name,
      causes,
      ...(reason !== undefined && { reason }),
    });
  }

  // Retrying an archived run creates a new object.
  const { name, uid } = action.status?.resultingWorkflow ?? target;
  const run = await orUnknown(client.of(workflowRuns).get({ name, namespace: request.namespace }));
  return { action, ...(run !== undefined && run.metadata.uid === (uid ?? run.metadata.uid) && { run }) };
}

/**
 * Requests that a WorkflowRun stop. A finished run is unchanged.
 *
 * @param message a human-readable reason
 * @throws the same errors as {@link performAction}
 */
export async function stopWorkflowRun(
  name: string,
  message: string | undefined,
  context: ClientContext,
  options?: RequestOptions,
): Promise<void> {
  const parameters = message === undefined ? {} : { stop: { message } };
  try {
    await performAction({ namespace: context.namespace, name, action: "Stop", parameters }, context, options);
  } catch (error) {
    if (!(error instanceof ActionError && error.reason === "WorkflowCompleted")) throw error;
  }
}

async function createAction(
  action: Unnamed<WorkflowAction>,
  { namespace, key }: ActionRequest,
  client: Client,
): Promise<WorkflowAction> {
  const create = (object: Unnamed<WorkflowAction>) =>
    client.of(workflowActions).create(object, { fieldValidation: "Strict" });
  if (key === undefined) return create(action);

  const { generateName = "", labels, annotations } = action.metadata;
  const submission = { key, labels, annotations, spec: action.spec, defaultName: keyedName(generateName, key) };
  return (await createOnce(workflowActions, submission, create, { client, namespace })).object;
}

function actionFor(
  { namespace, name, action, parameters }: ActionRequest,
  uid: string | undefined,
  creator: string | undefined,
): Unnamed<WorkflowAction> {
  const metadata = {
    namespace,
    generateName: `${name}-${action.toLowerCase()}-`,
    labels: {
      [labels.workflowRun]: labelValue(name),
      ...(creator !== undefined && { [labels.creator]: labelValue(creator) }),
    },
    ...(creator !== undefined && { annotations: { [annotations.creator]: creator } }),
  };
  const workflowRef = { name, ...(uid !== undefined && { uid }) };
  return { metadata, spec: { workflowRef, action, ...parameters } };
}

async function waitForResult(
  { metadata: { name, namespace } }: WorkflowAction,
  { client, clock, random }: RequestDeps,
  timeoutMs: number,
  caller: AbortSignal | undefined,
): Promise<WorkflowAction> {
  const limit = new AbortController();
  const leave = () => limit.abort();
  caller?.addEventListener("abort", leave, { once: true });
  if (caller?.aborted) leave();

  const cancel = clock.after(timeoutMs, leave);
  try {
    const until = ({ status }: WorkflowAction) => status?.phase === "Succeeded" || status?.phase === "Failed";
    const action = await watchObject(
      workflowActions,
      { name, namespace },
      { until, signal: limit.signal },
      { client, clock, random },
    );
    if (action !== undefined) return action;
    // If the caller aborted, report that instead of the default timeout.
    if (caller?.aborted) throw abandoned(name, caller.reason);

    const message = `WorkflowAction ${name} was accepted but not processed within ${timeoutMs / 1000} s; it may still take effect`;
    throw new ActionError("DeadlineExceeded", message, { action: name });
  } catch (error) {
    if (error instanceof DeletedError || isNotFound(error)) {
      throw new ActionError("NotFound", `WorkflowAction ${name} was deleted before it was processed`, {
        action: name,
        cause: error,
      });
    }

    if (error instanceof StatusError && error.code === 403) {
      const message = `WorkflowAction ${name} was created, but you do not have permission to read its result`;
      throw new ActionError("PermissionDenied", message, { action: name, cause: error });
    }

    throw error;
  } finally {
    cancel();
    caller?.removeEventListener("abort", leave);
  }
}

function abandoned(action: string, reason: unknown): ActionError {
  const isTimedOut = reason instanceof DOMException && reason.name === "TimeoutError";
  return isTimedOut
    ? new ActionError("DeadlineExceeded", `your deadline passed before WorkflowAction ${action} was processed`, {
        action,
      })
    : new ActionError("Cancelled", `stopped waiting for WorkflowAction ${action}`, { action });
}

/** The UID pins the target, so that a later run with the same name is not affected. */
async function resolveTarget(
  { name, namespace }: ActionRequest,
  client: Client,
): Promise<WorkflowActionSpec["workflowRef"]> {
  try {
    return (await client.of(workflowRuns).get({ name, namespace })).metadata;
  } catch (error) {
    if (isNotFound(error)) {
      throw new ActionError("NotFound", `WorkflowRun "${name}" not found in namespace ${namespace}`, { cause: error });
    }

    if (error instanceof StatusError && error.code === 403) return { name };
    throw error;
  }
}

async function orUnknown<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof StatusError) return undefined;
    throw error;
  }
}
