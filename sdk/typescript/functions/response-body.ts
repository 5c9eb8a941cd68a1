import { decodeStreamFrames, frameTypes, framingHeader } from "#api/functions/stream.ts";
import type { ApiStatus } from "#api/meta.ts";
import { StatusError, TransportError } from "#kube/transport.ts";
import type { GatewayResponse } from "#sdk/gateway/gateway.ts";

/**
 * The body that a function sent, without framing.
 *
 * @throws StatusError if the function fails in the middle of a stream; TransportError if the response is incomplete
 */
export async function* responseBody(
  name: string,
  { headers, body }: GatewayResponse,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const incomplete = `the response of function ${name} ended before it was complete`;
  let trailer: Buffer | undefined;
  try {
    if (headers[framingHeader] === undefined) return yield* body;

    // Reads past the end frame, so that the connection can be reused.
    for await (const { type, payload } of decodeStreamFrames(body)) {
      if (type === frameTypes.data) yield payload;
      else if (type === frameTypes.end) trailer = payload;
    }
  } catch (error) {
    signal?.throwIfAborted();
    if (trailer === undefined) throw new IncompleteResponseError(incomplete, { cause: error });
  }

  if (trailer === undefined) throw new IncompleteResponseError(incomplete);
  if (trailer.byteLength === 0) return;

  const status: ApiStatus = JSON.parse(trailer.toString());
  throw new StatusError(status);
}

/** The connection ended in the middle of a response. A stream without frames also reports a failure in this way. */
export class IncompleteResponseError extends TransportError {}
