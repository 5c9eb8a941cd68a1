import type { LabelSelector } from "#api/kinds/run-affinity.ts";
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

type Requirement = (labels: Labels) => boolean;

/** Returns an object's own value for a key. Every JavaScript object inherits `constructor`, which is not a label. */
const labelOf = (labels: Labels, key: string) => (Object.hasOwn(labels, key) ? labels[key] : undefined);

/**
 * Compiles a selector with Kubernetes semantics. All requirements must hold, and an empty selector matches everything.
 */
export function compileSelector(selector: LabelSelector): Selector {
  const requirements: Requirement[] = [];
  const lookups: string[][] = [];
  for (const [key, value] of Object.entries(selector.matchLabels ?? {})) {
    requirements.push((labels) => labelOf(labels, key) === value);
    lookups.push([pairOf(key, value)]);
  }

  for (const { key, operator, values = [] } of selector.matchExpressions ?? []) {
    const wanted = new Set(values);
    switch (operator) {
      case "In":
        requirements.push((labels) => {
          const value = labelOf(labels, key);
          return value !== undefined && wanted.has(value);
        });
        lookups.push(values.map((value) => pairOf(key, value)));
        break;
      case "NotIn":
        requirements.push((labels) => {
          const value = labelOf(labels, key);
          return value === undefined || !wanted.has(value);
        });
        break;
      case "Exists":
        requirements.push((labels) => labelOf(labels, key) !== undefined);
        break;
      case "DoesNotExist":
        requirements.push((labels) => labelOf(labels, key) === undefined);
        break;
      default:
        operator satisfies never;
    }
  }

  return {
    key: stableJson(selector),
    lookups,
    onlyPair: requirements.length === 1 && lookups[0]?.length === 1 ? lookups[0][0] : undefined,
    matches: (labels) => requirements.every((requirement) => requirement(labels)),
  };
}
