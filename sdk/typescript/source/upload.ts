/** The client of the Upload API. It uploads any bytes, and knows nothing about folders. */
import { createHash } from "node:crypto";
import {
  gatewayUploadPath,
  type UploadRef,
  type UploadRequest,
  type UploadResponse,
  uploadPartBytes,
  uploadPath,
} from "#api/artifacts/upload-api.ts";
import { readAll } from "#files/bytes.ts";
import type { Client } from "#kube/resource.ts";
import { type ApiRequest, StatusError, TransportError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { Gateway } from "#sdk/gateway/gateway.ts";
import { awaitAgent, isNoAgent } from "#sdk/logs/await-agent.ts";
import { systemClock } from "#system/clock.ts";
import { type Clock, sleep } from "#system/ports.ts";

/** Sends one request of the Upload API to a Runtime. */
export type SendUpload = (request: UploadRequest, signal?: AbortSignal) => Promise<UploadResponse>;

export interface UploadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called with the number of bytes sent and the total size. */
  readonly onProgress?: ((bytes: number, total: number) => void) | undefined;
}

/** How long one request is retried, in milliseconds, apart from the wait for a temporary Pod. */
const retryForMs = 120_000;
const backoffMs = 1000;
const requestMs = 60_000;
/** How often the server may ask for an earlier part again, which happens when a part was removed from the store. */
const maxRewinds = 3;

export const uploadRefOf = (content: Uint8Array): UploadRef => ({
  digest: `sha256:${createHash("sha256").update(content).digest("hex")}`,
  sizeBytes: content.length,
});

/**
 * Uploads content to a Runtime's artifact store, unless it is already there. Refer to it from an object within an hour,
 * or it is removed.
 *
 * @throws StatusError, such as 409 if the Runtime has no store; TransportError
 */
export async function upload(
  content: Uint8Array,
  send: SendUpload,
  { signal, onProgress }: UploadOptions = {},
): Promise<UploadRef> {
  const ref = uploadRefOf(content);
  let { nextOffset: offset } = await send(ref, signal);
  for (let rewinds = 0; offset !== ref.sizeBytes; ) {
    const data = Buffer.from(content.subarray(offset, offset + uploadPartBytes)).toString("base64");
    const { nextOffset } = await send({ ...ref, part: { offset, data } }, signal);
    if (!(nextOffset > offset) && ++rewinds > maxRewinds) {
      throw new TransportError(
        "parts of the upload keep disappearing; check that all Pods of the Runtime share one store",
      );
    }

    offset = nextOffset;
    onProgress?.(offset, ref.sizeBytes);
  }

  return ref;
}

/** Makes an upload the source of a Workflow, which the store keeps for as long as a Workflow or a run can use it. */
export function asWorkflowSource(send: SendUpload): SendUpload {
  return (request, signal) => send({ ...request, purpose: "WorkflowSource" }, signal);
}

/** Uploads through the API server, which needs only a kubeconfig. */
export function uploadThroughApi(context: Omit<ClientContext, "random">, runtime: string): SendUpload {
  return withRetries(context.clock, (request, signal) => requestUpload(context, runtime, request, signal));
}

/** Uploads through the gateway. */
export function uploadThroughGateway(
  gateway: Pick<Gateway, "send">,
  namespace: string,
  runtime: string,
  clock: Clock = systemClock,
): SendUpload {
  return withRetries(clock, async (request, signal) => {
    const { body } = await gateway.send({
      method: "POST",
      path: gatewayUploadPath(namespace, runtime),
      headers: { "content-type": "application/json" },
      body: Buffer.from(JSON.stringify(request)),
      idleTimeoutMs: requestMs,
      signal,
    });
    return JSON.parse((await readAll(body)).toString()) as UploadResponse;
  });
}

/** Sends one request of the Upload API to the API server. */
export function requestUpload(
  context: Omit<ClientContext, "random">,
  runtime: string,
  body: unknown,
  signal?: AbortSignal,
): Promise<UploadResponse> {
  return requestFromStore(
    context.client,
    { method: "POST", path: uploadPath(context.namespace, runtime), body },
    signal,
  );
}

/** Sends one request that an agent of a store has to serve, which can take longer than other requests. */
export function requestFromStore<T>({ transport }: Client, request: ApiRequest, signal?: AbortSignal): Promise<T> {
  return transport.request({ ...request, timeoutMs: requestMs, ...(signal && { signal }) });
}

/**
 * Every request is idempotent. A connection that never worked is not retried, so that a wrong address fails at once.
 */
export function withRetries<Request = UploadRequest, Response = UploadResponse>(
  clock: Clock,
  send: (request: Request, signal?: AbortSignal) => Promise<Response>,
  hasRespondedBefore = false,
): typeof send {
  let hasResponded = hasRespondedBefore;
  const sendUntilHandled: typeof send = async (request, signal) => {
    for (const until = clock.monotonic() + retryForMs; ; ) {
      try {
        const response = await send(request, signal);
        hasResponded = true;
        return response;
      } catch (error) {
        const isBusy = error instanceof StatusError && [429, 502, 503, 504].includes(error.code);
        const isTransient = isBusy || (hasResponded && error instanceof TransportError);
        if (!isTransient || isNoAgent(error) || clock.monotonic() >= until) throw error;
      }

      await sleep(clock, backoffMs, signal);
      signal?.throwIfAborted();
    }
  };

  return (request, signal) =>
    awaitAgent({ clock }, () => sendUntilHandled(request, signal), signal).catch((error: unknown) => {
      if (isNoAgent(error)) signal?.throwIfAborted();
      throw error;
    });
}
