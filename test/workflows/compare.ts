import { RandomStream } from "#test/simulation/random-stream.ts";
import { type AttemptOutcome, type Facts, factsOf } from "./facts.ts";
import { interpret } from "./interpreter/interpret.ts";
import type { TimingOptions } from "./interpreter/timeline.ts";
import type { Scenario } from "./scenario.ts";

export interface Difference {
  readonly fact: string;
  readonly expected: string;
  readonly actual: string;
}

export interface Comparison {
  /** The differences from the closest prediction. */
  readonly differences: readonly Difference[];
  /** The rules of the manual that applied in that prediction. */
  readonly applied: ReadonlySet<string>;
}

const latencyFactors = [1, 0.5, 2, 1, 0.1, 4];

/** The number of unrelated timings that are tried before the search also varies the closest timing. */
const independentTimings = 30;

interface Candidate extends Comparison {
  readonly latencyFactor: number;
  /** The random numbers that determine the timing. */
  readonly draws: readonly number[];
}

interface SearchOptions extends TimingOptions {
  readonly latencyMs: number;
  readonly maxTimings: number;
}

/**
 * Searches for one timing with which the interpreter predicts everything that really happened. The limits are fixed,
 * because shrinking and replaying a scenario must give the same result.
 */
export function compare(scenario: Scenario, outcomes: readonly AttemptOutcome[], latencyMs: number): Comparison {
  const actual = factsOf(outcomes);
  const closest = search(scenario, actual, { latencyMs, maxTimings: 4000 });
  const hasActions = scenario.attempts.some(({ actions = [] }) => actions.length > 0);
  if (closest.differences.length === 0 || !hasActions) return closest;
  const atJobEnd = search(scenario, actual, { latencyMs, maxTimings: 400, actsAtJobEnd: true });
  return atJobEnd.differences.length < closest.differences.length ? atJobEnd : closest;
}

/** Random timings rarely get several races right at once, so the search also varies the closest timing so far. */
function search(scenario: Scenario, actual: Facts, { latencyMs, maxTimings, ...options }: SearchOptions): Comparison {
  const random = new RandomStream(0, "timing");
  function predict(latencyFactor: number, kept: readonly (number | undefined)[] = []): Candidate {
    const timing = new RecordingStream(random, kept);
    const prediction = interpret(scenario, timing, latencyFactor * latencyMs, options);
    const differences = differencesBetween(factsOf(prediction.outcomes), actual);
    return { differences, applied: prediction.applied, latencyFactor, draws: timing.draws };
  }
  let closest = predict(1);
  for (let count = 1; count < maxTimings && closest.differences.length > 0; count++) {
    const candidate =
      count < independentTimings || random.chance(0.3)
        ? predict(random.pick(latencyFactors))
        : predict(closest.latencyFactor, dropSome(random, closest.draws));
    if (candidate.differences.length <= closest.differences.length) closest = candidate;
  }
  return { differences: closest.differences, applied: closest.applied };
}

/** Repeats the numbers in `kept`, and draws the missing numbers from `source`. */
class RecordingStream extends RandomStream {
  readonly draws: number[] = [];
  override readonly generator: RandomStream["generator"];

  constructor(source: RandomStream, kept: readonly (number | undefined)[]) {
    super(0, "unused");
    const next = () => {
      const value = kept[this.draws.length] ?? source.generator.next();
      this.draws.push(value);
      return value;
    };
    this.generator = { ...source.generator, next };
  }
}

/** Drops either the end of a timing, or scattered numbers. */
function dropSome(random: RandomStream, draws: readonly number[]): (number | undefined)[] {
  if (random.chance(0.5)) return draws.slice(0, random.int(0, draws.length));
  return draws.map((value) => (random.chance(0.1) ? undefined : value));
}

function differencesBetween(expected: Facts, actual: Facts): Difference[] {
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .map((fact) => ({ fact, expected: expected.get(fact) ?? "none", actual: actual.get(fact) ?? "none" }))
    .filter((difference) => difference.expected !== difference.actual);
}

export const describeDifference = ({ fact, expected, actual }: Difference): string =>
  `${fact}: expected ${expected}, but got ${actual}`;
