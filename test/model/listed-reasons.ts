import type { AnyMachineSnapshot } from "xstate";
import { describe, type TransitionModel } from "#machines/lib/describe.ts";
import { step } from "#machines/lib/settle.ts";
import type { ModelledStatechart } from "./models.ts";
import { drawnTransition } from "./replay.ts";

interface WithReason {
  readonly reason?: string;
}

interface StatusWithReasons extends WithReason {
  readonly conditions?: readonly WithReason[];
  readonly attempts?: readonly WithReason[];
}

/** The reasons that a controller writes after the transition, because they depend on other objects. */
const writtenByController: Readonly<Record<string, readonly string[]>> = {
  function: ["RollingOut", "RevisionFailed", "Deployed", "DrainingReplicas"],
  batch: ["BatchSuspended"],
};

/** Replaces every reason that work could pass on. Conditions and earlier attempts only show what has been recorded. */
function withReason<T extends object>(value: T, reason: string): T {
  const entries = Object.entries(value).map(([key, member]: [string, unknown]) => {
    if (key === "reason") return [key, reason];

    const isNested = typeof member === "object" && member !== null && key !== "conditions" && key !== "attempts";
    return [key, isNested ? withReason(member, reason) : member];
  });
  return Array.isArray(value) ? (entries.map(([, member]) => member) as T) : Object.fromEntries(entries);
}

/**
 * Finds the reasons that a transition lists, although its guard or its action rules them out. The samples have only a
 * few reasons, so each sample is also tried with the listed reason in place of its own.
 */
export class ListedReasons {
  readonly #of: ModelledStatechart;
  /** The reasons that have not been recorded yet, by the ID of their transition. */
  readonly #remaining: ReadonlyMap<string, Set<string>>;

  constructor(of: ModelledStatechart) {
    const exempt = new Set(writtenByController[of.name]);
    const { transitions } = describe(of.machine);
    this.#of = of;
    this.#remaining = new Map(transitions.map(({ id, reasons }) => [id, new Set(reasons).difference(exempt)]));
  }

  /** Tries the remaining reasons of a transition that `event` takes in `snapshot`. */
  tryIn({ id }: TransitionModel, snapshot: AnyMachineSnapshot, event: { readonly type: string }): void {
    const { machine, persistence } = this.#of;
    const remaining = this.#remaining.get(id);
    if (persistence === undefined || remaining === undefined) return;

    const recordsReason = (before: AnyMachineSnapshot, reason: string) => {
      const changed = withReason(event, reason);
      if (drawnTransition(machine, before, changed)?.id !== id) return false;

      const after: StatusWithReasons = persistence.toStatus(step(machine, before, changed).snapshot);
      return [after, ...(after.conditions ?? []), after.attempts?.at(-1)].some((record) => record?.reason === reason);
    };

    // Some transitions take the reason from the status, for example from a step that has failed.
    const storing = (reason: string) => persistence.restore(withReason(persistence.toStatus(snapshot), reason));
    for (const reason of remaining) {
      if (recordsReason(snapshot, reason) || recordsReason(storing(reason), reason)) remaining.delete(reason);
    }
  }

  unrecorded(): string[] {
    return [...this.#remaining].flatMap(([id, reasons]) => [...reasons].map((reason) => `${id}: ${reason}`));
  }
}
