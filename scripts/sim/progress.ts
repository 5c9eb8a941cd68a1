import { formatDuration } from "#util/duration.ts";

export interface Progress {
  /** The number of finished simulations and the total, excluding simulations from an earlier run. */
  readonly done: number;
  readonly total: number;
  readonly failed: number;
  /** Elapsed time. */
  readonly ms: number;
}

const round = (ms: number, to: number) => Math.max(to, Math.round(ms / to) * to);

/** `120 of 1000 seeds, 0 failed, 1.20 seeds/s, about 12m left` */
export function progressLine({ done, total, failed, ms }: Progress): string {
  const left = ((total - done) * ms) / Math.max(1, done);
  const rest =
    done === 0 || done === total ? "" : `, about ${formatDuration(round(left, left > 90_000 ? 60_000 : 1000))} left`;
  return `${done} of ${total} seeds, ${failed} failed, ${((done * 1000) / Math.max(1, ms)).toFixed(2)} seeds/s${rest}`;
}
