/** The transitions that jobs and steps share: both wait until they are due, and may never start. */
import type { Reason } from "#api/status/reasons.ts";
import { write } from "../lib/write.ts";

/** The status update of a transition: the fields after an event. */
export type Update<Fields, Event> = (fields: Fields, event: Event) => Fields;

/** The explanation of an unsuccessful end. */
export interface Cause<R extends Reason = Reason> {
  readonly reason: R;
  readonly message: string;
  readonly now: number;
}

/** Passes an event to a guard as its parameters. */
export const facts = <Event>({ event }: { readonly event: Event }): Event => event;

/** The result of evaluating `if`, which defaults to `success()`. */
export interface IfResult {
  /** Whether the expression calls a status function, such as `always()` or `failure()`. */
  readonly checksStatus: boolean;
  /** Absent if the expression cannot be evaluated. */
  readonly value?: boolean;
  /** Explains a value that is false or absent. */
  readonly message: string;
  readonly continued?: boolean;
  readonly now: number;
}

export const ifGuards = {
  /** The `if` condition is false. */
  ifIsFalse: (_: unknown, { value }: IfResult) => value === false,
  /** The `if` condition cannot be evaluated. */
  ifIsInvalid: (_: unknown, { value }: IfResult) => value === undefined,
};

/** Returns the transition for a job or step whose inputs cannot be resolved. */
export function failsToStart<Fields extends object, const R extends Reason>(
  fail: Update<Fields, Cause<NoInfer<R>>>,
  reasons: readonly R[],
) {
  return {
    target: "Failed",
    actions: write(fail),
    description: "The job or step cannot start, because something that it needs is missing or invalid.",
    meta: { writer: "controller", reason: reasons },
  } as const;
}
