import type { FastifyReply } from "fastify";
import type { Dispatcher } from "undici";
import { EndFrameFinder, framingHeader } from "#api/functions/stream.ts";
import { failureHeader } from "#api/gateway/api.ts";
import type { ApiStatus } from "#api/meta.ts";

export type ResponseHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** The result of sending a call to one agent. */
export type Delivery =
  /**
   * The response has started, and the rest is forwarded as it arrives. `failure` returns the reason of a failure that the
   * agent has reported so far: in the headers, or at the end of a framed stream.
   */
  | { readonly kind: "answered"; readonly failure: () => string | undefined }
  /** No connection could be opened, so nothing was sent. */
  | { readonly kind: "unreachable"; readonly error: Error }
  /** The agent rejected the call before it started. */
  | { readonly kind: "rejected"; readonly status: ApiStatus }
  /** The call was sent, but no response arrived. */
  | { readonly kind: "lost"; readonly error: Error };

/** The failures that an agent reports only before a call starts. A handler cannot set the failure header. */
const rejections = new Set(["Conflict", "Finalizing", "TooManyCalls"]);

/**
 * Forwards an agent's response as it arrives, without an intermediate stream. Streams cost more than an empty handler
 * does.
 *
 * @param headersFor returns the headers to send to the caller
 * @param deliver called once; the reply is untouched unless the result is `answered`
 */
export function forwardResponse(
  reply: FastifyReply,
  headersFor: (headers: ResponseHeaders) => ResponseHeaders,
  deliver: (delivery: Delivery) => void,
): Dispatcher.DispatchHandler {
  const { raw } = reply;
  let isSent = false;
  let rejection: Buffer[] | undefined;
  let frames: EndFrameFinder | undefined;
  let detach = () => {};
  return {
    // Undici calls this when it has a connection, before it writes the first byte.
    onRequestStart(call) {
      isSent = true;
      // A caller that disconnects ends a streaming handler.
      const onDisconnect = () => raw.writableEnded || call.abort(new Error("the caller disconnected"));
      const resume = () => call.resume();
      if (raw.destroyed) onDisconnect();
      else raw.on("close", onDisconnect).on("drain", resume);

      detach = () => raw.off("close", onDisconnect).off("drain", resume);
    },
    onResponseStart(_call, code, { connection: _, "keep-alive": _alive, "transfer-encoding": _coding, ...headers }) {
      if (code < 200) return;

      const failure = headers[failureHeader]?.toString();
      if (failure !== undefined && rejections.has(failure)) {
        rejection = [];
        return;
      }

      raw.writeHead(code, headersFor(headers));
      // The first event of a stream may come much later than its headers.
      if (headers["content-length"] === undefined) raw.flushHeaders();

      reply.hijack();
      frames = headers[framingHeader] === undefined ? undefined : new EndFrameFinder();
      deliver({ kind: "answered", failure: () => failure ?? reasonIn(frames?.failure) });
    },
    onResponseData(call, chunk) {
      frames?.read(chunk);
      if (rejection !== undefined) rejection.push(chunk);
      else if (!raw.write(chunk)) call.pause();
    },
    onResponseEnd() {
      if (rejection === undefined) return void raw.end();

      detach();
      try {
        deliver({ kind: "rejected", status: JSON.parse(Buffer.concat(rejection).toString()) as ApiStatus });
      } catch (cause) {
        deliver({ kind: "lost", error: new Error("the agent's response is not valid JSON", { cause }) });
      }
    },
    onResponseError(_call, error) {
      // Delivers what the handler yielded before the failure, and leaves the response incomplete.
      if (raw.headersSent) raw.socket?.destroySoon();
      else deliver({ kind: isSent ? "lost" : "unreachable", error });
    },
  };
}

/** @param status the JSON of a Status, which is incomplete if the response broke off */
function reasonIn(status: string | undefined): string | undefined {
  try {
    return status ? ((JSON.parse(status) as ApiStatus).reason ?? "Unknown") : undefined;
  } catch {
    return undefined;
  }
}
