/** Observes a child, which is the Run of a step or the WorkflowRun of a job (machines/work/child.ts). */

import { budgetOf, type JobContext } from "../job/context.ts";
import { type Found, ifOwned } from "../run/context.ts";

/** A child's existence is recorded once it is this old. Most children have ended by then, which saves a write. */
export const recordChildAfterMs = 1000;

/** A child that the stored status names. A child that was requested in this reconcile cannot exist yet. */
export interface Requested<T> {
  readonly name: string;
  readonly found: Found<T>;
}

export const ownedObject = <T>(child: Requested<T> | undefined): T | undefined => ifOwned(child?.found);

export function observeTaken({ now }: JobContext, kind: string, child: Requested<unknown> | undefined) {
  if (child?.found.kind !== "foreign") return undefined;
  return { message: `a ${kind} named ${child.name} already exists and has a different owner`, now };
}

export function observeRejection(context: JobContext, child: Requested<unknown> | undefined) {
  const rejection = child?.found.kind === "absent" ? context.rejections.get(child.name) : undefined;
  return rejection === undefined ? undefined : { message: budgetOf(context).clip(rejection), now: context.now };
}

export function observeMissing({ now }: JobContext, child: Requested<unknown> | undefined) {
  return child === undefined || child.found.kind === "owned" ? undefined : { now };
}
