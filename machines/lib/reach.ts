import type { ChartModel, TransitionModel } from "./describe.ts";

/**
 * Every state that can be reached from `from` by transitions that `may` accepts, `from` itself included: a status
 * write that keeps the phase needs none.
 */
export function reachable(model: ChartModel, from: string, may: (transition: TransitionModel) => boolean): Set<string> {
  const found = new Set([from]);
  const open = [from];
  for (let state = open.pop(); state !== undefined; state = open.pop()) {
    for (const transition of model.transitions) {
      if (transition.from === state && may(transition) && !found.has(transition.to)) {
        found.add(transition.to);
        open.push(transition.to);
      }
    }
  }
  return found;
}

/** Returns the states in `set`, in the order of the statechart. */
export function inOrder(model: ChartModel, set: ReadonlySet<string>): string[] {
  return model.states.map((state) => state.name).filter((name) => set.has(name));
}

/**
 * The states that an object must have been in to be where it is, in their order, without the last one: those that every way from
 * the first state leads through. Where the status names a reason, the last step is one that records it.
 */
export function passedStates(model: ChartModel, state: string, reason?: string): readonly string[] {
  const into = model.transitions.filter(({ moves, to }) => moves && to === state);
  const named = into.filter(({ reasons }) => reason !== undefined && reasons.includes(reason));
  const last = named.length > 0 ? named : into;
  const waysWithout = (left: string | undefined) =>
    reachable(model, model.initial, ({ from, to }) => from !== left && to !== left && to !== state);
  const arrives = (left: string | undefined) => {
    const reached = waysWithout(left);
    return last.some(({ from }) => from !== left && reached.has(from));
  };
  if (state === model.initial || !arrives(undefined)) return [];
  // States that every path passes through are listed in the order in which they are passed.
  return [...waysWithout(undefined)].filter((name) => name === model.initial || !arrives(name));
}

/** Returns the transitions that leave a state, in the order of the statechart. */
export const nextMoves = (model: ChartModel, state: string): readonly TransitionModel[] =>
  model.transitions.filter(({ from, moves }) => moves && from === state);
