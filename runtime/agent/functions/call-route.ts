/** Adapter: calls of functions over HTTP, on the port of the agent. */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { ApiStatus } from "#api/meta.ts";
import { drained } from "#kube/process/drained.ts";
import { failure } from "#kube/transport.ts";
import type { FunctionAnswer, FunctionCall } from "./call.ts";
import { callStatus } from "./call-status.ts";

/** Whoever takes calls. */
export interface Callable {
  call(call: FunctionCall): Promise<FunctionAnswer>;
  /** Hides the values of the function's Secrets. */
  mask(text: string): string;
}

/** `POST /runs/UID/call`, or any request below `/runs/UID/http/` for handlers that look at it. */
const form = /^\/runs\/([A-Za-z0-9-]+)\/(call|http)(\/[^?]*)?(?:\?(.*))?$/s;

/** Largest body of a call in bytes. */
export const maxCallBytes = 1024 * 1024;
const callIdHeader = "kruntimes-call-id";
const failureHeader = "kruntimes-failure";

/**
 * Answers one request.
 * @param find the function of a Run, by its UID
 * @returns false when the path is none of ours
 */
export function answerCall(
  request: IncomingMessage,
  response: ServerResponse,
  find: (runUid: string) => Callable | undefined,
): boolean {
  const [, uid, kind, path = "/", query = ""] = form.exec(request.url ?? "") ?? [];
  if (uid === undefined) return false;
  void answer(request, response, find(uid), kind === "http" ? { path, query } : undefined).catch(() =>
    response.destroy(),
  );
  return true;
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  callable: Callable | undefined,
  place: { readonly path: string; readonly query: string } | undefined,
): Promise<void> {
  if (callable === undefined)
    return refuse(response, failure(409, "Conflict", "the function is not ready on this Pod"));
  const body = await bodyOf(request);
  if (body === undefined) {
    return refuse(response, failure(413, "RequestEntityTooLarge", `a call takes at most ${maxCallBytes} bytes`));
  }
  const { [callIdHeader]: id = "", "content-type": contentType, ...headers } = request.headers;
  const call: FunctionCall = {
    id: String(id),
    body,
    ...(contentType !== undefined && { contentType }),
    ...(place !== undefined && { request: { ...place, method: request.method ?? "GET", headers: plain(headers) } }),
  };
  try {
    await send(response, await callable.call(call), request.headers.accept ?? "");
  } catch (error) {
    if (response.headersSent)
      response.destroy(); // the client sees that the stream broke off
    else
      refuse(
        response,
        callStatus(error, (text) => callable.mask(text)),
      );
  }
}

/** Undefined when it is too large. */
async function bodyOf(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.byteLength;
    if (size > maxCallBytes) return undefined;
    chunks.push(chunk);
  }
  return chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks);
}

const plain = (headers: IncomingMessage["headers"]): Record<string, string> =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));

async function send(response: ServerResponse, given: FunctionAnswer, accept: string): Promise<void> {
  const { status = 200, headers, contentType, body, chunks } = given;
  if (chunks === undefined) {
    response.writeHead(status, {
      ...headers,
      "content-type": contentType,
      "content-length": body?.byteLength ?? 0,
    });
    response.end(body);
    return;
  }
  const isJson = contentType === "application/json";
  const isEvents = isJson && accept.includes("text/event-stream");
  const type = isEvents ? "text/event-stream" : isJson ? "application/x-ndjson" : contentType;
  let isOpen = true;
  response.on("close", () => {
    isOpen = false;
  });
  response.writeHead(status, { "content-type": type });
  // Read also when the client has left already: only a reader that stops ends the handler.
  for await (const chunk of chunks) {
    if (!isOpen) break;
    const piece = isEvents ? Buffer.concat([data, chunk, blankLine]) : isJson ? Buffer.concat([chunk, newline]) : chunk;
    if (!response.write(piece)) await drained(response);
  }
  response.end();
}

const data = Buffer.from("data: ");
const newline = Buffer.from("\n");
const blankLine = Buffer.from("\n\n");

function refuse(response: ServerResponse, status: ApiStatus): void {
  const body = Buffer.from(JSON.stringify(status));
  const retryAfter = status.details?.retryAfterSeconds;
  response.writeHead(status.code, {
    "content-type": "application/json",
    "content-length": String(body.byteLength),
    // Marks the answer as the platform's: a handler may answer with the same code.
    [failureHeader]: status.reason ?? "Unknown",
    ...(retryAfter !== undefined && { "retry-after": String(retryAfter) }),
  });
  response.end(body);
}
