import { expect, test } from "vitest";
import { type AnyStateMachine, createMachine, initialTransition, type StateValue, transition } from "xstate";
import { lifecycles } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { nest } from "#machines/lib/hierarchy.ts";
import { qualifiedName } from "#machines/lib/substates.ts";
import { statelyDefinition } from "./stately.ts";

const leafOf = (value: StateValue | undefined): string | undefined =>
  typeof value === "object" ? leafOf(Object.values(value)[0]) : value;

test.each(lifecycles)("XState loads the export of $name, which has the same transitions", ({ name, machine }) => {
  const flat = describe(machine);
  const nested = nest(machine);
  const json = JSON.stringify(statelyDefinition(nested, ({ effects }) => effects));
  const exported: AnyStateMachine = createMachine(JSON.parse(json));
  const guardNames = Array.from(json.matchAll(/"guard":\{"type":"([^"]+)"/g), ([, guard]) => guard);
  expect(leafOf(initialTransition(exported)[0].value)).toBe(flat.initial);

  for (const { id, from, event, to, effects, substate } of flat.transitions) {
    const source = qualifiedName(from, substate?.from);
    const { condition } = nested.transitions.find(({ flatIds }) => flatIds.includes(id)) ?? {};
    const guards = Object.fromEntries(guardNames.map((guard) => [guard, () => guard === condition]));
    const parents =
      nested.states.find((state) => state.name === source)?.parents.filter((parent) => parent !== name) ?? [];
    const value = parents.reduceRight<StateValue>((inner, parent) => ({ [parent]: inner }), source);
    const provided = exported.provide({ guards });
    const [next, actions] = transition(provided, provided.resolveState({ value, context: {} }), { type: event });
    const reached = substate ? leafOf(next.value) : leafOf(next.value)?.split("/")[0];
    expect([reached, actions.map(({ type }) => type)], id).toEqual([qualifiedName(to, substate?.to), effects]);
  }
});
