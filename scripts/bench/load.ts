/** Returns how long the work takes, in milliseconds. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return performance.now() - begun;
}

/** Runs the work `count` times with limited concurrency. */
export async function repeat<T>(count: number, atOnce: number, work: () => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  let left = count;
  const worker = async () => {
    while (left-- > 0) results.push(await work());
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  return results;
}

/** Like `repeat`, but returns the rate per second. */
export const rate = async (count: number, atOnce: number, work: () => Promise<unknown>): Promise<number> =>
  (1000 * count) / (await timed(() => repeat(count, atOnce, work)));
