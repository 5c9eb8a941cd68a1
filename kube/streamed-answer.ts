/** Adapter: an answer that is read as it comes, without the stream that `request` of undici would make for it. */
import type { Dispatcher } from "undici";
import { abortableCall } from "#kube/abortable-call.ts";
import { Pieces, type PiecesOptions } from "#kube/pieces.ts";

export interface StreamedAnswer extends Pick<Dispatcher.ResponseData, "statusCode" | "headers"> {
  /** To be read once. Who leaves it early closes the connection. */
  readonly body: AsyncIterable<Buffer>;
}

/**
 * Resolves with the headers.
 *
 * @throws the reason of the signal or the error of the connection; after the headers the body throws them
 */
export function streamedAnswer(
  dispatcher: Dispatcher,
  request: Dispatcher.DispatchOptions,
  signal: AbortSignal,
  options: PiecesOptions,
): Promise<StreamedAnswer> {
  const { promise, resolve, reject } = Promise.withResolvers<StreamedAnswer>();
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
