/**
 * The items of batches, one by one. A generator takes three turns of the microtask queue for each, which for the short lines of a log
 * was most of what a client did. Once the signal is aborted, what is left of a batch is dropped.
 */
export function flatten<T>(batches: AsyncGenerator<readonly T[]>, signal?: AbortSignal): AsyncIterableIterator<T> {
  const ended = { done: true, value: undefined } as const;
  let batch: readonly T[] = [];
  let at = 0;
  /** While a batch is waited for: calls that come meanwhile take their turns after it. */
  let filling: Promise<unknown> | undefined;

  async function fill(): Promise<IteratorResult<T>> {
    try {
      do {
        const next = await batches.next();
        if (next.done) return ended;
        batch = next.value;
      } while (batch.length === 0);
      at = 1;
      return { done: false, value: batch[0] as T };
    } finally {
      filling = undefined;
    }
  }

  function next(): Promise<IteratorResult<T>> {
    if (filling !== undefined) return filling.then(next, next);
    if (at < batch.length && !signal?.aborted) return Promise.resolve({ done: false, value: batch[at++] as T });
    batch = [];
    const filled = fill();
    filling = filled;
    return filled;
  }

  return {
    next,
    async return() {
      batch = [];
      await batches.return(undefined);
      return ended;
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
