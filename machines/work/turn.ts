/** The transitions that jobs and steps share: both wait for their turn, and may never start. */
import type { Reason } from "#api/reasons.ts";
import { write } from "../lib/write.ts";
import { cannotStartReasons } from "../step-status.ts";

/** The status update of a transition: the fields after an event. */
export type Move<Fields, Event> = (fields: Fields, event: Event) => Fields;

/** The explanation of an unsuccessful end. */
export interface Why<Of extends Reason = Reason> {
  readonly reason: Of;
  readonly message: string;
  readonly now: number;
}

/** Returns the transitions that leave Waiting without running anything. */
export function neverBegins<Fields extends object, Skip extends Reason>(of: {
  readonly fail: Move<Fields, Why<(typeof cannotStartReasons)[number]>>;
  readonly skip: Move<Fields, Why<NoInfer<Skip>>>;
  readonly skipReasons: readonly Skip[];
}) {
  return {
    CANNOT_START: {
      target: "Failed",
      actions: write(of.fail),
      description:
        "The job or step cannot start, because a required value or artifact is missing or the WorkflowRun's status is too large.",
      meta: { writer: "controller", reason: cannotStartReasons },
    },
    SKIP: {
      target: "Skipped",
      actions: write(of.skip),
      description: "The `if` condition is false, an earlier job or step did not succeed, or the parent is stopping.",
      meta: { writer: "controller", reason: of.skipReasons },
    },
  } as const;
}
