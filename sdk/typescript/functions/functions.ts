/** What front ends do with functions. */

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

export interface CallOptions {
  /** Names the call in logs; by default the gateway makes one up. */
  readonly id?: string | undefined;
  /** Of the body; default `application/json`. */
  readonly contentType?: string | undefined;
  /** `text/event-stream` turns what a handler yields into server-sent events. */
  readonly accept?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** What a function has answered. */
export interface CallAnswer {
  /** HTTP status; 200 unless the handler says otherwise. */
  readonly code: number;
  readonly contentType: string;
  /** The bytes as they come; to be read once. Reading throws a StatusError if the function fails after its first item. */
  readonly body: AsyncIterable<Uint8Array>;
}

/**
 * Calls a function.
 * @throws StatusError when there is no answer of the function: its reason tells why, e.g. HandlerFailed, CallTimeout, TooManyCalls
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

/** Waits until a function takes calls, or has ended. @throws DeletedError */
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

/** A function ended before it took a call: mostly because its handler cannot be loaded, which the message says. */
export class FunctionNotReadyError extends Error {
  override readonly name = "FunctionNotReadyError";

  constructor(name: string, why = "it has ended") {
    super(`function ${name} is not ready: ${why}`);
  }
}

/** Whether a Run is a function. */
export const isFunction = ({ spec }: Run): boolean => spec.mode?.function !== undefined;

/**
 * Puts a function in the place of the one of its name, and waits until it takes calls. The one before finishes its calls first; in
 * between nobody answers. It stays when the cluster would refuse the new one.
 *
 * @returns the Run: it is Ready, or has ended because its handler cannot be loaded
 * @throws StatusError 409 when a Run of that name is no function
 */
export async function deployFunction(run: New<Run>, place: ClientContext, signal?: AbortSignal): Promise<Run> {
  const { name } = run.metadata;
  const before = await orNothing(place.client.of(runs).get({ name, namespace: place.namespace }));
  if (before !== undefined) {
    if (!isFunction(before)) {
      throw new StatusError(failure(409, "Conflict", `there is a Run ${name} already, and it is no function`));
    }
    await createRun(run, place, { dryRun: "All" }).catch((error: unknown) => {
      // Name and quota are looked at last, and the one before gives both back.
      if (!isAlreadyExists(error) && !isOverQuota(error)) throw error;
    });
    await endFunction(before, place, signal);
  }
  await createRun(run, place);
  return functionReady(name, place, signal);
}

/** Lets a function finish its calls, and deletes it. @throws the reason of the signal; the calls go on then */
export async function endFunction(
  { metadata, status }: Run,
  place: ClientContext,
  signal?: AbortSignal,
): Promise<void> {
  const { name, uid } = metadata;
  const ref = { name, namespace: place.namespace };
  const kind = place.client.of(runs);
  const waitUntil = async (until: (run: Run) => boolean) => {
    await watchObject(runs, ref, { until, ...(signal && { signal }) }, place);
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
