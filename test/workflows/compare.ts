import { RandomStream } from "#test/simulation/random-stream.ts";
import { type AttemptOutcome, type Facts, factsOf } from "./facts.ts";
import { interpret } from "./interpreter/interpret.ts";
import type { TimingOptions } from "./interpreter/timeline.ts";
import { RecordedTiming } from "./recorded-timing.ts";
import { runsOf, type Scenario } from "./scenario.ts";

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

/** The mean latency that comparisons assume for the test cluster. */
export const clusterLatencyMs = 600;

/** The number of timings that one search tries. */
const maxTimings = 4000;

/** The number of unrelated timings that are tried before the search also varies the closest timing. */
const independentTimings = 30;

/** A close timing can be a dead end, so the search restarts after this many timings that are no closer. */
const maxTimingsWithoutProgress = 300;

interface Candidate extends Comparison {
  readonly timing: RecordedTiming;
}

interface SearchOptions extends TimingOptions {
  readonly latencyMs: number;
}

/**
 * Searches for one timing with which the interpreter predicts everything that really happened. The limits are fixed,
 * because shrinking and replaying a scenario must give the same result.
 */
export function compare(scenario: Scenario, outcomes: readonly AttemptOutcome[], latencyMs: number): Comparison {
  const actual = factsOf(outcomes);
  const closest = search(scenario, actual, { latencyMs });
  const hasActions = runsOf(scenario).some(({ attempts }) => attempts.some(({ actions }) => actions?.length));
  if (closest.differences.length === 0 || !hasActions) return closest;
  const atJobEnd = search(scenario, actual, { latencyMs, actsAtJobEnd: true });
  return atJobEnd.differences.length < closest.differences.length ? atJobEnd : closest;
}

/**
 * Random timings rarely get several races right at once, so the search also varies the closest timing since its last
 * restart.
 */
function search(scenario: Scenario, actual: Facts, { latencyMs, ...options }: SearchOptions): Comparison {
  const random = new RandomStream(0, "timing");
  function predict(timing: RecordedTiming): Candidate {
    const { outcomes, applied } = interpret(scenario, (path) => timing.of(path), options);
    return { differences: differencesBetween(factsOf(outcomes), actual), applied, timing };
  }
  let closest = predict(new RecordedTiming(random, latencyMs));
  let current = closest;
  let timingsWithoutProgress = 0;
  for (let count = 1; count < maxTimings && closest.differences.length > 0; count++) {
    const isDeadEnd = timingsWithoutProgress++ >= maxTimingsWithoutProgress;
    const isIndependent = isDeadEnd || count < independentTimings || random.chance(0.15);
    const candidate = predict(isIndependent ? current.timing.redraw() : current.timing.vary());
    if (isDeadEnd || candidate.differences.length < current.differences.length) timingsWithoutProgress = 0;
    if (isDeadEnd || candidate.differences.length <= current.differences.length) current = candidate;
    if (current.differences.length <= closest.differences.length) closest = current;
  }
  return { differences: closest.differences, applied: closest.applied };
}

function differencesBetween(expected: Facts, actual: Facts): Difference[] {
  return [...new Set([...expected.keys(), ...actual.keys()])]
    .map((fact) => ({ fact, expected: expected.get(fact) ?? "none", actual: actual.get(fact) ?? "none" }))
    .filter((difference) => difference.expected !== difference.actual);
}

export const describeDifference = ({ fact, expected, actual }: Difference): string =>
  `${fact}: expected ${expected}, but got ${actual}`;
