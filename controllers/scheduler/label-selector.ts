import type { LabelSelector } from "#api/kinds/run-affinity.ts";
import { matchesAll, requirementsOf } from "#api/kubernetes/label-selector.ts";
import { stableJson } from "#util/json.ts";

export type Labels = Readonly<Record<string, string>>;

/** A label selector that is compiled once and matched many times. */
export interface Selector {
  /** Equal selectors have equal keys, whatever the order of their parts. */
  readonly key: string;
  /**
   * For each requirement that lists label values, the pairs (see {@link pairOf}) of which an object must have one. An
   * index of pairs can look up objects by any of these lists. If there are none, only {@link matches} can decide.
   */
  readonly lookups: readonly (readonly string[])[];
  /** Set if the selector requires exactly one label with one value, which is the most common form. */
  readonly onlyPair?: string | undefined;
  matches(labels: Labels): boolean;
}

/** Encodes a label as a single string. No label key contains NUL. */
export const pairOf = (key: string, value: string): string => `${key}\0${value}`;

/**
 * Compiles a selector with Kubernetes semantics. All requirements must hold, and an empty selector matches everything.
 */
export function compileSelector(selector: LabelSelector): Selector {
  const requirements = requirementsOf(selector);
  const lookups = requirements
    .filter(({ operator }) => operator === "In")
    .map(({ key, values }) => values.map((value) => pairOf(key, value)));
  return {
    key: stableJson(selector),
    lookups,
    onlyPair: requirements.length === 1 && lookups[0]?.length === 1 ? lookups[0][0] : undefined,
    matches: (labels) => matchesAll(requirements, labels),
  };
}
