import type { AnyStateMachine } from "xstate";
import { describe, type TransitionModel } from "./describe.ts";
import type { FlattenedMeta, Parent } from "./flatten.ts";

/** A statechart as its author wrote it: with parent states, and with each shared transition listed once. */
export interface NestedChart {
  readonly name: string;
  readonly description: string;
  readonly initial: string;
  /** In the order of the source. A parent comes before its children. */
  readonly states: readonly NestedState[];
  readonly transitions: readonly NestedTransition[];
}

export interface NestedState {
  readonly name: string;
  readonly description: string;
  readonly kind: "atomic" | "terminal" | "parent";
  /** The states that contain this state. The outermost parent comes first. */
  readonly parents: readonly string[];
}

/** A transition whose `from` is the state that declares it, which can be a parent. */
export interface NestedTransition extends TransitionModel {
  /** The IDs that the transition has in the flattened statechart, one for each atomic state that it applies to. */
  readonly flatIds: readonly string[];
}

/**
 * Rebuilds the nesting that `flatten` removed. If the statechart itself handles events, it becomes the outermost parent.
 * @throws RangeError if two states have the same name
 */
export function nest(machine: AnyStateMachine): NestedChart {
  const model = describe(machine);
  const parentsOf = (state: string): Parent[] =>
    ((machine.states[state]?.meta as FlattenedMeta | undefined)?.parents ?? [])
      .filter(({ name, events }) => name !== "" || events.length > 0)
      .map((parent) => (parent.name === "" ? { ...parent, name: model.name, description: model.description } : parent));

  const states = new Map<string, NestedState>();
  const add = (state: NestedState) => {
    const known = states.get(state.name) ?? state;
    if (known.kind !== state.kind || known.parents.join() !== state.parents.join()) {
      throw new RangeError(`${model.name}: two states are named ${state.name}; rename one of them`);
    }
    states.set(state.name, state);
  };
  for (const { name, description, tags } of model.states) {
    const parents: string[] = [];
    for (const parent of parentsOf(name)) {
      add({ name: parent.name, description: parent.description, kind: "parent", parents: [...parents] });
      parents.push(parent.name);
    }
    add({ name, description, kind: tags.includes("terminal") ? "terminal" : "atomic", parents });
  }

  const transitions = new Map<string, NestedTransition>();
  for (const flat of model.transitions) {
    const from = parentsOf(flat.from).find(({ events }) => events.includes(flat.event))?.name ?? flat.from;
    const id = `${from}${flat.id.slice(flat.from.length)}`;
    const known = transitions.get(id);
    // A shared transition can target one of the states that inherit it. It still moves all the other states.
    const moves = flat.moves || known?.moves === true;
    const flatIds = [...(known?.flatIds ?? []), flat.id];
    transitions.set(id, { ...flat, id, from, to: moves ? flat.to : from, moves, flatIds });
  }
  const { name, description, initial } = model;
  return { name, description, initial, states: [...states.values()], transitions: [...transitions.values()] };
}
