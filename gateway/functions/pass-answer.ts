import type { FastifyReply } from "fastify";
import type { Dispatcher } from "undici";
import { callIdHeader } from "#api/gateway-api.ts";

/**
 * Forwards an agent's response as it arrives, without an intermediate stream. Streams cost more than an empty handler does.
 *
 * @param begun resolved when the response starts, and rejected if there is no response
 */
export function passAnswer(
  reply: FastifyReply,
  callId: string | string[],
  begun: PromiseWithResolvers<void>,
): Dispatcher.DispatchHandler {
  const { raw } = reply;
  return {
    onRequestStart(call) {
      // A caller that disconnects ends a streaming handler.
      const leave = () => raw.writableEnded || call.abort(new Error("the caller disconnected"));
      if (raw.destroyed) leave();
      else raw.on("close", leave).on("drain", () => call.resume());
    },
    onResponseStart(_call, code, { connection: _, "keep-alive": _alive, "transfer-encoding": _coding, ...headers }) {
      if (code < 200) return;
      raw.writeHead(code, { ...headers, [callIdHeader]: callId });
      reply.hijack();
      begun.resolve();
    },
    onResponseData(call, chunk) {
      if (!raw.write(chunk)) call.pause();
    },
    onResponseEnd: () => void raw.end(),
    onResponseError(_call, error) {
      // Delivers what the handler yielded before the failure, and leaves the response incomplete.
      if (raw.headersSent) raw.socket?.destroySoon();
      else begun.reject(error);
    },
  };
}
