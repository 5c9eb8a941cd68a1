/** Observes a child, which is the Run of a step or the WorkflowRun of a job (machines/work/child.ts). */

import type { KubeObject } from "#api/meta.ts";
import type { JobContext } from "../job/context.ts";
import type { Found } from "../run/observed-state.ts";
import type { Budget } from "../status/budget.ts";

/** A child's existence is recorded once it is this old. Most children have ended by then, which saves a write. */
export const sightingDelayMs = 1000;

/** Returns when this process first observed the child, in milliseconds since the epoch. */
export const firstSeen = ({ seen, now }: JobContext, { metadata }: KubeObject): number =>
  seen.sightings.get(metadata.uid) ?? now;

/** A child that the stored status names. A child that was requested in this pass cannot exist yet. */
export interface Requested<T> {
  readonly name: string;
  readonly found: Found<T>;
}

export const ownedObject = <T>(child: Requested<T> | undefined): T | undefined =>
  child?.found.kind === "owned" ? child.found.object : undefined;

export function observeTaken({ now }: JobContext, kind: string, child: Requested<unknown> | undefined) {
  if (child?.found.kind !== "foreign") return undefined;
  return { message: `a ${kind} named ${child.name} already exists and has a different owner`, now };
}

export function observeRefusal({ seen, now }: JobContext, child: Requested<unknown> | undefined, budget: Budget) {
  const refusal = child?.found.kind === "absent" ? seen.refused.get(child.name) : undefined;
  return refusal === undefined ? undefined : { message: budget.fit(refusal), now };
}

export function observeMissing({ now }: JobContext, child: Requested<unknown> | undefined) {
  return child === undefined || child.found.kind === "owned" ? undefined : { now };
}
