import type { Printable } from "#api/logs/lines.ts";

/**
 * Where the agent's log records go. One sink serves all Runs of a Pod, so records of one call stay together, in order.
 */
export interface LogSink {
  /**
   * Writes the records, and resolves when the sink can accept more. Awaiting this applies backpressure to the Run,
   * whose pipe then fills, instead of losing output. Rejects if the sink has failed permanently.
   */
  write(records: readonly Printable[]): Promise<void>;
  /** Resolves when all accepted records have left this process. A sink that does not buffer omits this method. */
  flush?(): Promise<void>;
}
