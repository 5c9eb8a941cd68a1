import type { CelRule } from "#api/schema/kind.ts";
import type { StatechartModel } from "./describe.ts";
import type { TransitionTable } from "./transition-table.ts";
import { type PhaseMap, transitionTable } from "./transition-table.ts";
import { uniteTables } from "./union.ts";

/**
 * Builds the rule for the `status` of a kind whose schema has `default: {phase: ...}` and `required: [phase]`. Without
 * the default, the required phase and `optionalOldSelf`, a first write, a dropped phase or `status: null` would bypass
 * the rule. A phase that is in the schema but not in the statechart is rejected as both the old and the new phase.
 * @param before the transitions that the last release allowed, which remain allowed.
 */
export function transitionRule(model: StatechartModel, before?: TransitionTable): CelRule {
  const { initial, moves, reopens } = uniteTables(transitionTable(model), before);
  const old = "oldSelf.value().phase";
  const steps = `self.phase in ${celPhases(moves)}[${old}]`;
  const reopening =
    Object.keys(reopens).length === 0
      ? ""
      : ` || (${old} in ${celPhases(reopens)} && self.phase in ${celPhases(reopens)}[${old}] && self.attempt == oldSelf.value().attempt + 1)`;
  return {
    rule: `!oldSelf.hasValue() ? self.phase == ${celText(initial)} : ${steps}${reopening}`,
    message: `this phase transition is not allowed by the ${model.name} statechart (see docs/statecharts/${model.name}.md)`,
    fieldPath: ".phase",
    reason: "FieldValueForbidden",
    optionalOldSelf: true,
  };
}

export const celMap = (entries: readonly (readonly [key: string, value: string])[]): string =>
  `{${entries.map(([key, value]) => `${celText(key)}: ${value}`).join(", ")}}`;

export const celPhases = (phases: PhaseMap): string =>
  celMap(Object.entries(phases).map(([from, to]) => [from, `[${to.map(celText).join(", ")}]`]));

/** State and writer names are plain words, so they need no escaping. */
function celText(word: string): string {
  if (!/^[A-Za-z]+$/.test(word)) throw new RangeError(`"${word}" is not a valid state or writer name`);
  return `'${word}'`;
}
