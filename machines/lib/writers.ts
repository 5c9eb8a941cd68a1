import type { ChartModel } from "./describe.ts";
import { type Writer, writers } from "./meta.ts";
import { inOrder, reachable } from "./reach.ts";

/** The phases that one writer may write from each phase, in statechart order. The unchanged phase is always included. */
export type WriterMoves = Readonly<Record<string, readonly string[]>>;

/**
 * Returns the phases that each identity can reach using only its own transitions. Writers without transitions are omitted.
 * Reopening transitions are excluded, because they are checked by the exact transition and the incremented attempt.
 */
export function movesByWriter(model: ChartModel): Readonly<Partial<Record<Writer, WriterMoves>>> {
  const found: Partial<Record<Writer, WriterMoves>> = {};
  for (const writer of writers) {
    if (!model.transitions.some((each) => each.writers.includes(writer))) continue;
    found[writer] = Object.fromEntries(
      model.states.map(({ name }) => {
        const mine = reachable(model, name, (each) => !each.reopens && each.writers.includes(writer));
        return [name, inOrder(model, mine)];
      }),
    );
  }
  return found;
}
