/** What all work has in common, be it a job or a step: it waits for its turn, and may never begin. */
import type { Reason } from "#api/reasons.ts";
import { write } from "../lib/write.ts";
import { cannotStartReasons } from "../step-status.ts";

/** What a transition writes: the fields after an event. */
export type Move<Fields, Event> = (fields: Fields, event: Event) => Fields;

/** An end without success. */
export interface Why<Of extends Reason = Reason> {
  readonly reason: Of;
  readonly message: string;
  readonly now: number;
}

/** The ways out of Waiting on which nothing runs. */
export function neverBegins<Fields extends object, Skip extends Reason>(of: {
  readonly fail: Move<Fields, Why<(typeof cannotStartReasons)[number]>>;
  readonly skip: Move<Fields, Why<NoInfer<Skip>>>;
  readonly skipReasons: readonly Skip[];
}) {
  return {
    CANNOT_START: {
      target: "Failed",
      actions: write(of.fail),
      description: "Its turn, but a value, an artifact or the room that it needs is not there.",
      meta: { writer: "controller", reason: cannotStartReasons },
    },
    SKIP: {
      target: "Skipped",
      actions: write(of.skip),
      description: "Its `if` does not hold, what comes before it did not succeed, or what it belongs to ends.",
      meta: { writer: "controller", reason: of.skipReasons },
    },
  } as const;
}
