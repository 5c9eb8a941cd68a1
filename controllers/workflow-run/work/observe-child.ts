/** Observes a child, which is the Run of a step or the WorkflowRun of a job (machines/work/child.ts). */
import type { KubeObject } from "#api/meta.ts";
import type { AbsenceEvent } from "#machines/work/child.ts";
import type { Budget } from "../budget.ts";
import type { JobContext } from "../job-context.ts";

/** A child's existence is recorded once it is this old. Most children have ended by then, which saves a write. */
export const sightingDelayMs = 1000;

/** Returns when this process first observed the child, in milliseconds since the epoch. */
export const firstSeen = ({ seen, now }: JobContext, { metadata }: KubeObject): number =>
  seen.sightings.get(metadata.uid) ?? now;

interface Ordered<Name, Cancel> {
  readonly kind: string;
  readonly name: string;
  /** Another owner's object has that name. */
  readonly isTaken: boolean;
  readonly isStopping: boolean;
  readonly nextName: () => Name;
  /** The event that ends the work, when it has to end. */
  readonly cancel: Cancel | undefined;
}

/** Returns the next event when a requested child does not exist. */
export function observeAbsence<Name, const Cancel>(
  { seen, now }: JobContext,
  child: Ordered<Name, Cancel>,
  budget: Budget,
): AbsenceEvent<Name> | Cancel {
  if (child.isStopping) return { type: "CHILD_MISSING", now };
  if (child.isTaken) {
    const message = `a ${child.kind} named ${child.name} already exists and has a different owner`;
    return { type: "NAME_TAKEN", ...child.nextName(), message, now };
  }
  // Nothing new starts in work that is ending, so the child is no longer needed.
  if (child.cancel !== undefined) return child.cancel;
  const refusal = seen.refused.get(child.name);
  return refusal === undefined
    ? { type: "CHILD_MISSING", now }
    : { type: "CHILD_REFUSED", message: budget.fit(refusal), now };
}
