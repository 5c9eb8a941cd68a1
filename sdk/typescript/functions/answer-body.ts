import { decodeStreamFrames, frameTypes, framingHeader } from "#api/functions/stream.ts";
import type { ApiStatus } from "#api/meta.ts";
import { StatusError, TransportError } from "#kube/transport.ts";
import type { GatewayAnswer } from "#sdk/gateway/gateway.ts";

/**
 * The body that a function sent, without framing.
 *
 * @throws StatusError if the function fails in the middle of a stream; TransportError if the response is incomplete
 */
export async function* answerBody(
  name: string,
  { headers, body }: GatewayAnswer,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const incomplete = `the response of function ${name} ended before it was complete`;
  let ending: Buffer | undefined;
  try {
    if (headers[framingHeader] === undefined) return yield* body;
    // Reads past the end frame, so that the connection can be reused.
    for await (const { type, payload } of decodeStreamFrames(body)) {
      if (type === frameTypes.data) yield payload;
      else if (type === frameTypes.end) ending = payload;
    }
  } catch (error) {
    signal?.throwIfAborted();
    if (ending === undefined) throw new IncompleteAnswerError(incomplete, { cause: error });
  }
  if (ending === undefined) throw new IncompleteAnswerError(incomplete);
  if (ending.byteLength === 0) return;
  const status: ApiStatus = JSON.parse(ending.toString());
  throw new StatusError(status);
}

/** The connection ended in the middle of a response. An older agent also reports a failed generator in this way. */
export class IncompleteAnswerError extends TransportError {}
