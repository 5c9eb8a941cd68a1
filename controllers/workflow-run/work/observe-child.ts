/** What is seen of a child, be it the Run of a step or the WorkflowRun of a job (machines/work/child.ts). */
import type { KubeObject } from "#api/meta.ts";
import type { AbsenceEvent } from "#machines/work/child.ts";
import type { Budget } from "../budget.ts";
import type { JobContext } from "../job-context.ts";

/** That a child exists is written down once it is this old: most have ended by then, and a write is saved. */
export const sightingDelayMs = 1000;

/** When this process first saw it, milliseconds since the epoch. */
export const firstSeen = ({ seen, now }: JobContext, { metadata }: KubeObject): number =>
  seen.sightings.get(metadata.uid) ?? now;

interface Ordered<Name, Cancel> {
  readonly kind: string;
  readonly name: string;
  /** Somebody else's object has that name. */
  readonly isTaken: boolean;
  readonly isStopping: boolean;
  readonly nextName: () => Name;
  /** The event that ends the work, when it has to end. */
  readonly cancel: Cancel | undefined;
}

/** What is due when the child that was ordered is not there. */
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
  // Nothing new begins in what ends: the child is not wanted any more.
  if (child.cancel !== undefined) return child.cancel;
  const refusal = seen.refused.get(child.name);
  return refusal === undefined
    ? { type: "CHILD_MISSING", now }
    : { type: "CHILD_REFUSED", message: budget.fit(refusal), now };
}
