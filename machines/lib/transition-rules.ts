import type { CelRule } from "#api/schema.ts";
import type { ChartModel } from "./describe.ts";
import { inOrder, reachable } from "./reach.ts";
import type { TransitionTable } from "./transition-table.ts";
import { uniteTables } from "./union.ts";

export type { TransitionTable };

/** Returns the transition table of a statechart. */
export function transitionTable(model: ChartModel): TransitionTable {
  const names = model.states.map((state) => state.name);
  const reopened = (from: string) =>
    inOrder(
      model,
      new Set(model.transitions.filter((each) => each.reopens && each.from === from).map((each) => each.to)),
    );
  return {
    initial: model.initial,
    moves: Object.fromEntries(
      names.map((from) => [
        from,
        inOrder(
          model,
          reachable(model, from, (each) => !each.reopens),
        ),
      ]),
    ),
    reopens: Object.fromEntries(names.map((from) => [from, reopened(from)] as const).filter(([, to]) => to.length > 0)),
  };
}

/**
 * Builds the rule for the `status` of a kind whose schema has `default: {phase: ...}` and `required: [phase]`. Without the
 * default, the required phase and `optionalOldSelf`, a first write, a dropped phase or `status: null` would bypass the rule. A
 * phase that is in the schema but not in the statechart is rejected as both the old and the new phase.
 * @param before the transitions that the last release allowed, which remain allowed.
 */
export function transitionRule(model: ChartModel, before?: TransitionTable): CelRule {
  const { initial, moves, reopens } = uniteTables(transitionTable(model), before);
  const old = "oldSelf.value().phase";
  const steps = `self.phase in ${celMap(moves)}[${old}]`;
  const reopening =
    Object.keys(reopens).length === 0
      ? ""
      : ` || (${old} in ${celMap(reopens)} && self.phase in ${celMap(reopens)}[${old}] && self.attempt == oldSelf.value().attempt + 1)`;
  return {
    rule: `!oldSelf.hasValue() ? self.phase == ${celText(initial)} : ${steps}${reopening}`,
    message: `this phase transition is not allowed by the ${model.name} statechart (see docs/statecharts/${model.name}.md)`,
    fieldPath: ".phase",
    reason: "FieldValueForbidden",
    optionalOldSelf: true,
  };
}

function celMap(map: Readonly<Record<string, readonly string[]>>): string {
  const entries = Object.entries(map).map(([key, values]) => `${celText(key)}: [${values.map(celText).join(", ")}]`);
  return `{${entries.join(", ")}}`;
}

/** State names are plain words, so they need no escaping. */
function celText(word: string): string {
  if (!/^[A-Za-z]+$/.test(word)) throw new RangeError(`"${word}" is not a valid state name`);
  return `'${word}'`;
}
