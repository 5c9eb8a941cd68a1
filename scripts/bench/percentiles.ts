/** Returns the value below which the given fraction (0 to 1) of the values fall. */
export const percentile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * share))] ?? 0;

/** Formats times as `p50 / p95 / p99 / max`, in their original unit. */
export const percentiles = (times: readonly number[]): string =>
  [0.5, 0.95, 0.99, 1].map((share) => percentile(times, share).toFixed(3)).join(" / ");
