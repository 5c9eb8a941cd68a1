/** Characters after which a piece is large enough. */
const enough = 64 * 1024;

/**
 * Joins chunks that are available at the same time. A busy source needs one write for many chunks, while a quiet source is
 * forwarded chunk by chunk within one turn of the event loop.
 */
export async function* gather(pieces: AsyncIterable<string>): AsyncGenerator<string> {
  const iterator = pieces[Symbol.asyncIterator]();
  let next = iterator.next();
  try {
    for (;;) {
      const first = await next;
      if (first.done) return;
      let text = first.value;
      const over = turn();
      for (;;) {
        next = iterator.next();
        const result = text.length < enough ? await Promise.race([next, over]) : undefined;
        if (result === undefined) break;
        if (result.done) {
          yield text;
          return;
        }
        text += result.value;
      }
      yield text;
    }
  } finally {
    // Whoever leaves does not wait for a source that is quiet.
    next.catch(() => {});
    iterator.return?.().catch(() => {});
  }
}

const turn = () => new Promise<undefined>((resolve) => setImmediate(() => resolve(undefined)));
