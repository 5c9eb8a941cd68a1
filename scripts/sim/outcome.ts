import type { SimulationResult } from "#test/simulation/simulate.ts";

/** The result of a finished simulation. It omits the trace, which is too large to pass between threads. */
export type SeedResult = Pick<
  SimulationResult,
  "seed" | "violations" | "faults" | "eventCounts" | "applied" | "durationMs"
>;

export const outcomeOf = ({
  seed,
  violations,
  faults,
  eventCounts,
  applied,
  durationMs,
}: SimulationResult): SeedResult => ({
  seed,
  violations,
  faults,
  eventCounts,
  applied,
  durationMs,
});
