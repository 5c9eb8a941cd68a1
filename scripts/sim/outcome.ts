import type { SimulationResult } from "#test/simulation/simulate.ts";

/** What is left of a world when it is over: its trace is too long to be handed from thread to thread. */
export type SeedResult = Pick<SimulationResult, "seed" | "violations" | "faults" | "seen" | "lasted">;

export const outcomeOf = ({ seed, violations, faults, seen, lasted }: SimulationResult): SeedResult => ({
  seed,
  violations,
  faults,
  seen,
  lasted,
});
