/**
 * Exports a statechart as an XState machine definition in JSON, which Stately's editor and `createMachine` both read.
 */
import type { NestedState, NestedStatechart, NestedTransition } from "#machines/lib/hierarchy.ts";

export interface StatelyTransition {
  readonly target?: string;
  readonly guard?: { readonly type: string };
  readonly actions: readonly { readonly type: string }[];
  readonly description: string;
  readonly meta: Pick<NestedTransition, "writers" | "reasons" | "reopens">;
}

export interface StatelyState {
  readonly id: string;
  readonly description: string;
  readonly tags?: readonly string[];
  readonly initial?: string;
  readonly states?: Readonly<Record<string, StatelyState>>;
  readonly on?: Readonly<Record<string, readonly StatelyTransition[]>>;
}

/**
 * JSON cannot contain code, so guards and actions are exported by name. Terminal states get a tag instead of the type
 * `final`, because some of them still handle events.
 * @param actionsOf returns the names of a transition's actions
 */
export function statelyDefinition(
  statechart: NestedStatechart,
  actionsOf: (transition: NestedTransition) => readonly string[],
): StatelyState {
  const isRoot = ({ name, kind }: NestedState) => kind === "parent" && name === statechart.name;
  const initialPath = [
    ...(statechart.states.find(({ name }) => name === statechart.initial)?.parents ?? []),
    statechart.initial,
  ];

  const exportTransition = (transition: NestedTransition): StatelyTransition => {
    const { changesState, to, guard, description, writers, reasons, reopens } = transition;
    return {
      ...(changesState && { target: `#${to}` }),
      ...(guard !== undefined && { guard: { type: guard } }),
      actions: actionsOf(transition).map((type) => ({ type })),
      description,
      meta: { writers, reasons, reopens },
    };
  };
  const exportState = ({ name, description, kind }: Omit<NestedState, "parents">): StatelyState => {
    const children = statechart.states.filter(
      (state) => !isRoot(state) && (state.parents.at(-1) ?? statechart.name) === name,
    );
    // XState requires an initial child. JSON cannot derive a substate from the status, so a phase begins in its first
    // one.
    const initial = children.find((child) => initialPath.includes(child.name)) ?? children[0];
    const own = statechart.transitions.filter(({ from }) => from === name);
    const events = [...Map.groupBy(own, ({ event }) => event)];
    return {
      id: name,
      description,
      ...(kind === "terminal" && { tags: ["terminal"] }),
      ...(initial !== undefined && {
        initial: initial.name,
        states: Object.fromEntries(children.map((child) => [child.name, exportState(child)])),
      }),
      ...(own.length > 0 && {
        on: Object.fromEntries(events.map(([event, branches]) => [event, branches.map(exportTransition)])),
      }),
    };
  };
  return exportState({ name: statechart.name, description: statechart.description, kind: "parent" });
}
