/** An adapter that reads a response as it arrives, without the stream that undici's `request` would create. */
import type { Dispatcher } from "undici";
import { abortableCall } from "#kube/abortable-call.ts";
import { Pieces, type PiecesOptions } from "#system/pieces.ts";

export interface StreamedResponse extends Pick<Dispatcher.ResponseData, "statusCode" | "headers"> {
  /** Readable once. Stopping early closes the connection. */
  readonly body: AsyncIterable<Buffer>;
}

/**
 * Resolves when the headers arrive.
 *
 * @throws the signal's reason or the connection's error. After the headers, reading the body throws them instead.
 */
export function streamedResponse(
  dispatcher: Dispatcher,
  request: Dispatcher.DispatchOptions,
  signal: AbortSignal,
  options: PiecesOptions,
): Promise<StreamedResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<StreamedResponse>();
  let call: Dispatcher.DispatchController | undefined;
  const source = {
    pause: () => call?.pause(),
    resume: () => call?.resume(),
    close: () => call?.abort(new Error("the caller stopped reading the response")),
  };
  const body = new Pieces(source, options);
  const abortable = abortableCall(signal, reject);
  dispatcher.dispatch(request, {
    onRequestStart(controller) {
      call = controller;
      abortable.start(controller);
    },
    onResponseStart(_, statusCode, headers) {
      if (statusCode >= 200) resolve({ statusCode, headers, body });
    },
    onResponseData: (_, part) => body.push(part),
    onResponseEnd() {
      abortable.end();
      call = undefined;
      body.end();
    },
    onResponseError(_, error) {
      abortable.end();
      call = undefined;
      reject(error);
      body.end(error);
    },
  });
  return promise;
}
