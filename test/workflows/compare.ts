import { Dice } from "#test/simulation/dice.ts";
import { type AttemptOutcome, factsOf } from "./facts.ts";
import { interpret } from "./interpreter/interpret.ts";
import type { Scenario } from "./scenario.ts";

export interface Difference {
  readonly fact: string;
  readonly expected: string;
  readonly actual: string;
}

export interface Comparison {
  /** One prediction matches in every fact. Otherwise, only the facts that do not depend on timing were compared. */
  readonly isComplete: boolean;
  readonly differences: readonly Difference[];
  /** The rules of the manual that applied in the matching prediction. */
  readonly applied: ReadonlySet<string>;
}

const latencyFactors = [1, 0.5, 2, 1, 0.1, 4];

/** Interprets the scenario with one timing after another, until a prediction matches what really happened. */
export function compare(
  scenario: Scenario,
  outcomes: readonly AttemptOutcome[],
  latencyMs: number,
  maxTimings = 400,
): Comparison {
  const actual = factsOf(outcomes);
  let differences: Difference[] | undefined;
  for (let timing = 0; timing < maxTimings; timing++) {
    const factor = latencyFactors[timing % latencyFactors.length] ?? 1;
    const prediction = interpret(scenario, new Dice(timing, "timing"), factor * latencyMs);
    const expected = factsOf(prediction.outcomes);
    const found = [...new Set([...expected.keys(), ...actual.keys()])]
      .map((fact) => ({ fact, expected: expected.get(fact) ?? "none", actual: actual.get(fact) ?? "none" }))
      .filter((difference) => difference.expected !== difference.actual);
    if (found.length === 0) return { isComplete: true, differences: [], applied: prediction.applied };
    differences = (differences ?? found).filter((old) => old.expected === (expected.get(old.fact) ?? "none"));
  }
  // A run has to end, even if its result depends on timing.
  if (
    differences?.length === 0 &&
    outcomes.some(({ phase }) => !["Succeeded", "Failed", "RetryRejected"].includes(phase))
  ) {
    differences = [
      { fact: `attempt ${outcomes.length}: run`, expected: "any end", actual: `${outcomes.at(-1)?.phase}` },
    ];
  }
  return { isComplete: false, differences: differences ?? [], applied: new Set() };
}

export const describeDifference = ({ fact, expected, actual }: Difference): string =>
  `${fact}: expected ${expected}, but got ${actual}`;
