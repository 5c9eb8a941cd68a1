import { setTimeout } from "node:timers/promises";

/** Returns how long the work takes, in milliseconds. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return performance.now() - begun;
}

/** Like `timed`, for synchronous work. */
export function timedSync(work: () => unknown): number {
  const begun = performance.now();
  work();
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

/** Returns the value below which the given fraction (0 to 1) of the values fall. */
export const percentile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * share))] ?? 0;

export const median = (values: readonly number[]): number => percentile(values, 0.5);

/** Waits until the condition holds. @throws Error after the timeout */
export async function poll(
  what: string,
  holds: () => boolean | Promise<boolean>,
  intervalMs = 100,
  timeoutMs = 120_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await setTimeout(intervalMs);
  }
}
