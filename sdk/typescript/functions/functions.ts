/** Operations on functions that the CLI, the SDK and the console share. */

import { framingHeader, framingVersion } from "#api/function-stream.ts";
import { callIdHeader, callPath } from "#api/gateway-api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { New } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { failure, isAlreadyExists, isNotFound, isOverQuota, StatusError } from "#kube/transport.ts";
import { DeletedError, watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { Gateway } from "#sdk/gateway/gateway.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { answerBody } from "./answer-body.ts";

/** Options for a function call. */
export interface CallOptions {
  /** An ID that identifies the call in logs. By default, the gateway generates one. */
  readonly id?: string | undefined;
  /** The content type of the request body. Default: `application/json`, or `application/octet-stream` for bytes. */
  readonly contentType?: string | undefined;
  /** The `Accept` header. Use `text/event-stream` to receive the items of a streaming handler as server-sent events. */
  readonly accept?: string | undefined;
  /** Aborting this signal cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

/** The response of a function. */
export interface CallAnswer {
  /** The HTTP status, which is 200 unless the handler sets it. */
  readonly code: number;
  readonly contentType: string;
  /** The streamed body, which can be read only once. Reading throws a StatusError if the function fails after its first item. */
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Calls a function.
 * @throws StatusError if the call fails, with a reason such as HandlerFailed, CallTimeout or TooManyCalls
 */
export async function callFunction(
  gateway: Pick<Gateway, "send">,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  input: Uint8Array,
  { id, contentType = "application/json", accept, signal }: CallOptions = {},
): Promise<CallAnswer> {
  const answer = await gateway.send({
    method: "POST",
    path: callPath(namespace, name),
    headers: {
      "content-type": contentType,
      [framingHeader]: framingVersion,
      ...(id !== undefined && { [callIdHeader]: id }),
      ...(accept !== undefined && { accept }),
    },
    body: input,
    signal,
  });
  const body = answerBody(name, answer, signal);
  return { code: answer.code, contentType: String(answer.headers["content-type"] ?? ""), body };
}

/** Waits until a function accepts calls or has ended. @throws DeletedError */
export async function functionReady(
  name: string,
  { client, namespace, clock, random }: ClientContext,
  signal?: AbortSignal,
): Promise<Run> {
  const until = ({ status }: Run) => status?.phase === "Ready" || isTerminal(status?.phase);
  const ref = { name, namespace };
  const run = await watchObject(runs, ref, { until, ...(signal && { signal }) }, { client, clock, random });
  if (run === undefined) throw signal?.reason;
  return run;
}

/** A function ended before it became ready, usually because its handler could not be loaded. The message has the details. */
export class FunctionNotReadyError extends Error {
  override readonly name = "FunctionNotReadyError";

  constructor(name: string, why = "it has ended") {
    super(`function ${name} is not ready: ${why}`);
  }
}

/** Whether a Run is a function. */
export const isFunction = ({ spec }: Run): boolean => spec.mode?.function !== undefined;

/**
 * Deploys a function, and waits until it accepts calls. An existing function with the same name finishes its calls first, and
 * no calls are served in between. The existing function is kept if the cluster would reject the new one.
 *
 * @returns the Run, which is Ready, or has ended because its handler cannot be loaded
 * @throws StatusError 409 if a Run with that name exists and is not a function
 */
export async function deployFunction(run: New<Run>, context: ClientContext, signal?: AbortSignal): Promise<Run> {
  const { name } = run.metadata;
  const before = await orNothing(context.client.of(runs).get({ name, namespace: context.namespace }));
  if (before !== undefined) {
    if (!isFunction(before)) {
      throw new StatusError(failure(409, "Conflict", `Run "${name}" already exists and is not a function`));
    }
    await createRun(run, context, { dryRun: "All" }).catch((error: unknown) => {
      // The name and the quota are checked last, and deleting the old function frees both.
      if (!isAlreadyExists(error) && !isOverQuota(error)) throw error;
    });
    await endFunction(before, context, signal);
  }
  await createRun(run, context);
  return functionReady(name, context, signal);
}

/** Lets a function finish its calls, and deletes it. @throws the signal's reason, in which case the calls continue */
export async function endFunction(
  { metadata, status }: Run,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<void> {
  const { name, uid } = metadata;
  const ref = { name, namespace: context.namespace };
  const kind = context.client.of(runs);
  const waitUntil = async (until: (run: Run) => boolean) => {
    await watchObject(runs, ref, { until, ...(signal && { signal }) }, context);
    signal?.throwIfAborted();
  };
  signal?.throwIfAborted();
  try {
    if (status?.phase === "Ready" || status?.phase === "Finalizing") {
      await kind.patch(ref, { metadata: { uid }, spec: { termination: { mode: "Drain" } } });
      await waitUntil((run) => run.metadata.uid !== uid || isTerminal(run.status?.phase));
    }
    await kind.delete(ref, { preconditions: { uid } });
    await waitUntil((run) => run.metadata.uid !== uid);
  } catch (error) {
    if (!(error instanceof DeletedError) && !isNotFound(error)) throw error;
  }
}
