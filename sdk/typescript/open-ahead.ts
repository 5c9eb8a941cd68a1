/**
 * A quarter of the log snapshots that one user may request at a time, and of the downloads that one Pod serves. Each
 * log holds up to 1 MiB until it is read.
 */
const maxOpen = 4;

/**
 * Yields each item with its request, in order. It starts the next requests early, because most of the time of a short
 * log or a small artifact is spent waiting for the response. Requests that the reader no longer needs are aborted.
 */
export function* openAhead<Item, Result>(
  items: readonly Item[],
  open: (item: Item, signal: AbortSignal) => Promise<Result>,
  signal: AbortSignal | undefined,
): Generator<readonly [Item, Promise<Result>]> {
  const stopped = new AbortController();
  const stopSignal = signal === undefined ? stopped.signal : AbortSignal.any([signal, stopped.signal]);
  const opened: (readonly [Item, Promise<Result>])[] = [];
  try {
    for (const [index, item] of items.entries()) {
      const request = open(item, stopSignal);
      request.catch(() => {}); // the reader gets the error when it is this item's turn
      opened.push([item, request]);
      // The first request runs alone, so that a wait for a temporary Pod is reported once.
      if (index === 0 || opened.length === maxOpen) yield* opened.splice(0, 1);
    }

    yield* opened;
  } finally {
    stopped.abort();
  }
}
