/** Adapter that serves function calls over HTTP, on the agent's port. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { appHeaders } from "#api/functions/api.ts";
import { callIdHeader, failureHeader } from "#api/gateway/api.ts";
import type { ApiStatus } from "#api/meta.ts";
import { failure } from "#kube/transport.ts";
import { drained } from "#process/drained.ts";
import type { FunctionCall, FunctionResponse } from "#runtime/agent/workers/call.ts";
import { CallFailedError, type CallFailure } from "#runtime/agent/workers/call.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import { streamFormat } from "./stream-format.ts";

/** A function that accepts calls. */
export interface Callable {
  call(call: FunctionCall): Promise<FunctionResponse>;
  /** Hides the values of the function's Secrets. */
  mask(text: string): string;
}

/** `POST /runs/UID/call`, or any request below `/runs/UID/http/` for handlers that inspect the request. */
const form = /^\/runs\/([A-Za-z0-9-]+)\/(call|http)(\/[^?]*)?(?:\?(.*))?$/s;

/** Largest body of a call in bytes. */
export const maxCallBytes = 1024 * 1024;

/**
 * Handles one request.
 * @param find returns the function of a Run, by UID
 * @returns false if the path is not a function route
 */
export function serveCall(
  request: IncomingMessage,
  response: ServerResponse,
  find: (runUid: string) => Callable | undefined,
): boolean {
  const [, uid, kind, path = "/", query = ""] = form.exec(request.url ?? "") ?? [];
  if (uid === undefined) return false;

  void handleCall(request, response, find(uid), kind === "http" ? { path, query } : undefined).catch(() =>
    response.destroy(),
  );
  return true;
}

async function handleCall(
  request: IncomingMessage,
  response: ServerResponse,
  callable: Callable | undefined,
  httpTarget: { readonly path: string; readonly query: string } | undefined,
): Promise<void> {
  if (callable === undefined)
    return sendError(response, failure(409, "Conflict", "the function is not ready on this Pod"));

  const body = await readBody(request);
  if (body === undefined) {
    return sendError(
      response,
      failure(413, "RequestEntityTooLarge", `the request body exceeds the limit of ${maxCallBytes} bytes`),
    );
  }

  const { [callIdHeader]: id = "", "content-type": contentType } = request.headers;
  const call: FunctionCall = {
    id: String(id),
    body,
    ...(contentType !== undefined && { contentType }),
    ...(httpTarget !== undefined && {
      request: { ...httpTarget, method: request.method ?? "GET", ...handlerHeaders(request) },
    }),
    caller: {
      headers: () => request.headersDistinct,
      onDisconnect: (listener) => (response.destroyed ? listener() : response.once("close", listener)),
    },
  };
  const statusOf = (error: unknown) => callStatus(error, (text) => callable.mask(text));
  try {
    const result = await callable.call(call);
    if (result.isHeadOnly) response.writeHead(result.status ?? 200, result.headers).end();
    else if (result.chunks === undefined) sendWhole(response, result);
    else await sendStream(request, response, result, statusOf);
  } catch (error) {
    sendError(response, statusOf(error));
  }
}

/** Reads the request body. Returns undefined if it is too large. */
async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.byteLength;
    if (size > maxCallBytes) return undefined;

    chunks.push(chunk);
  }

  return chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks);
}

/** The context has separate fields for the call ID and the content type. */
const hiddenHeaders = new Set([callIdHeader, "content-type", ...Object.values(appHeaders)]);

function handlerHeaders({ headers, headersDistinct }: IncomingMessage) {
  const names = Object.keys(headers).filter((name) => !hiddenHeaders.has(name));
  return {
    headers: Object.fromEntries(names.map((name) => [name, String(headers[name])])),
    multiValueHeaders: Object.fromEntries(names.map((name) => [name, headersDistinct[name] ?? []])),
  };
}

function sendWhole(response: ServerResponse, { status = 200, headers, contentType, body }: FunctionResponse): void {
  response.writeHead(status, { ...headers, "content-type": contentType, "content-length": body?.byteLength ?? 0 });
  response.end(body);
}

async function sendStream(
  request: IncomingMessage,
  response: ServerResponse,
  result: FunctionResponse,
  statusOf: (error: unknown) => ApiStatus,
): Promise<void> {
  const format = streamFormat(result, request.headers);
  let isOpen = true;
  response.on("close", () => {
    isOpen = false;
  });
  response.writeHead(result.status ?? 200, { ...result.headers, ...format.headers });
  try {
    // Read even if the client has already left: only a reader that stops ends the handler.
    for await (const chunk of result.chunks ?? []) {
      if (!isOpen) break;
      if (!response.write(format.chunk(chunk))) await drained(response);
    }

    response.end(format.end());
  } catch (error) {
    response.write(format.end(statusOf(error)));
    if (format.isFramed) response.end();
    // Delivers what was written and leaves the response incomplete, so that the client cannot mistake it for a success.
    else response.socket?.destroySoon();
  }
}

function sendError(response: ServerResponse, status: ApiStatus): void {
  const body = Buffer.from(JSON.stringify(status));
  const retryAfter = status.details?.retryAfterSeconds;
  response.writeHead(status.code, {
    "content-type": "application/json",
    "content-length": String(body.byteLength),
    // Marks the response as coming from the platform, because a handler may return the same code.
    [failureHeader]: status.reason ?? "Unknown",
    ...(retryAfter !== undefined && { "retry-after": String(retryAfter) }),
  });
  response.end(body);
}

const codes: Readonly<Record<CallFailure, number>> = {
  InvalidInput: 400,
  HandlerFailed: 500,
  TooManyCalls: 429,
  CallTimeout: 504,
  WorkerLost: 502,
  Finalizing: 409,
  AnswerTooLarge: 502,
};

const maxMessageChars = 4000;
const maxTraceChars = 8000;

/**
 * The Status that reports a failed call. Text is masked before it is shortened, because a part of a Secret is not
 * recognized.
 */
function callStatus(error: unknown, mask: TextMask): ApiStatus {
  if (!(error instanceof CallFailedError)) return failure(500, "InternalError", "the call failed inside the agent");

  const { reason, message, trace } = error;
  const details = {
    ...(reason === "TooManyCalls" && { retryAfterSeconds: 1 }),
    ...(trace !== undefined && { causes: [{ reason: "Trace", message: shorten(mask(trace), maxTraceChars) }] }),
  };
  const maskedMessage = shorten(mask(message), maxMessageChars);
  return failure(codes[reason], reason, maskedMessage, Object.keys(details).length > 0 ? details : undefined);
}

/** Keeps both ends: JavaScript starts a trace with the error, and Python ends it with the error. */
function shorten(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text;
  return `${text.slice(0, maxChars / 2)} [...] ${text.slice(-maxChars / 2)}`.toWellFormed();
}
