import type { SimulationResult } from "#test/simulation/simulate.ts";

/** The result of a finished world. It omits the trace, which is too large to pass between threads. */
export type SeedResult = Pick<SimulationResult, "seed" | "violations" | "faults" | "seen" | "lasted">;

export const outcomeOf = ({ seed, violations, faults, seen, lasted }: SimulationResult): SeedResult => ({
  seed,
  violations,
  faults,
  seen,
  lasted,
});
