import { demandValidMs } from "#api/functions/demand.ts";
import { type Clock, sleep } from "#system/ports.ts";
import type { ReportWriter } from "./report-writer.ts";

/** The interval between reports while no call is waiting, in milliseconds. */
const intervalMs = 2000;
/** The minimum interval between reports, however many calls are waiting. */
const minIntervalMs = 50;
/** A report that has not changed is repeated at this interval. */
const refreshMs = demandValidMs / 3;

/** Reports the calls in flight to the controller, which scales Functions by them. See `api/functions/demand.ts`. */
export class DemandReporter {
  readonly #clock: Clock;
  readonly #writer: Pick<ReportWriter, "write">;
  /** By Function UID. `peak` is the highest number since the last report. */
  readonly #counts = new Map<string, { current: number; peak: number }>();
  readonly #stopping = new AbortController();
  /** Undefined after a failed write, when the stored report is unknown. */
  #reported: Readonly<Record<string, number>> | undefined = {};
  #reportedAt = 0;
  #urgent = new AbortController();
  #reporting: Promise<void> | undefined;

  constructor(clock: Clock, writer: Pick<ReportWriter, "write">) {
    this.#clock = clock;
    this.#writer = writer;
  }

  count(functionUid: string, change: 1 | -1): void {
    const count = this.#counts.get(functionUid) ?? { current: 0, peak: 0 };
    this.#counts.set(functionUid, count);
    count.current += change;
    count.peak = Math.max(count.peak, count.current);
    this.#reporting ??= this.#reportUntilIdle();
  }

  /** Reports at once, because a call is waiting for a replica, unless the controller already knows of enough calls. */
  reportUrgently(functionUid: string): void {
    if ((this.#counts.get(functionUid)?.current ?? 0) > (this.#reported?.[functionUid] ?? 0)) this.#urgent.abort();
  }

  /** Withdraws the report. */
  async close(): Promise<void> {
    if (this.#reporting === undefined) return;

    this.#stopping.abort();
    this.#urgent.abort();
    await this.#reporting;
    await this.#writer.write(undefined);
  }

  async #reportUntilIdle(): Promise<void> {
    const { signal } = this.#stopping;
    do {
      await sleep(this.#clock, intervalMs, this.#urgent.signal);
      if (signal.aborted) return;

      this.#urgent = new AbortController();
      await this.#report();
      await sleep(this.#clock, this.#reported === undefined ? intervalMs / 4 : minIntervalMs, signal);
    } while (this.#counts.size > 0 || this.#reported === undefined);

    this.#reporting = undefined;
  }

  async #report(): Promise<void> {
    const calls: Record<string, number> = {};
    for (const [uid, count] of this.#counts) {
      if (count.peak === 0) this.#counts.delete(uid);
      else calls[uid] = count.peak;

      count.peak = count.current;
    }

    const now = this.#clock.monotonic();
    if (JSON.stringify(calls) === JSON.stringify(this.#reported) && now < this.#reportedAt + refreshMs) return;

    this.#reported = calls;
    this.#reportedAt = now;
    if (!(await this.#writer.write(this.#counts.size === 0 ? undefined : { calls }))) this.#reported = undefined;
  }
}
