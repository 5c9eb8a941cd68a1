/** The status updates of a Function's transitions, as pure functions from the old fields to the new fields. */

import { replicaIndex } from "#api/functions/replicas.ts";
import type { FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import { timestamp } from "#util/time.ts";

/** A Function's status without its phase. */
export type FunctionFields = Omit<FunctionStatus, "phase">;

/** The replicas of one revision. */
export interface Replicas {
  /** The number of replicas that the spec and the calls in flight ask for. */
  readonly desired: number;
  /** The indexes of the ready replicas. A replica that was created later has a higher index. */
  readonly ready: readonly number[];
}

/** A revision that has never loaded must not replace a working one, even if the Function is scaled to zero. */
export const areAllReady = ({ desired, ready }: Replicas): boolean => ready.length >= Math.max(1, desired);

/** Whether a replica of the revision failed, and nothing shows that the revision works again. */
export function isFailing(revision: FunctionRevision | undefined, replicas: Replicas): boolean {
  const failure = revision?.failure;
  if (failure === undefined) return false;
  return !areAllReady(replicas) && replicas.ready.every((index) => index <= replicaIndex(failure.run));
}

/**
 * Records a template as the latest revision. A template that is already in the history moves to the end, with a new
 * number.
 */
export function revise(
  fields: FunctionFields,
  { hash, name, upload, now }: { hash: string; name: string; upload?: string; now: number },
): FunctionFields {
  const { revisions = [], revision = 0, deployedRevision } = fields;
  const earlier = revisions.find((each) => each.hash === hash);
  const isServing = earlier !== undefined && earlier.number === deployedRevision;
  const latest: FunctionRevision = {
    number: revision + 1,
    ...(earlier !== undefined && { previousNumber: earlier.number }),
    hash,
    name,
    creationTime: timestamp(now),
    ...(upload !== undefined && { upload }),
    // A rollback runs the code that the revision ran before, wherever its branch is now.
    ...(earlier?.commit !== undefined && { commit: earlier.commit }),
    ...(earlier?.deployed === true && { deployed: true }),
    // Other revisions start again without a back-off.
    ...(isServing && earlier.failure !== undefined && { failure: earlier.failure }),
  };
  return {
    ...fields,
    revision: latest.number,
    revisions: [...revisions.filter((each) => each !== earlier), latest],
    ...(isServing && { deployedRevision: latest.number }),
  };
}

/** Records that the latest revision has replaced all older revisions. */
export function complete(fields: FunctionFields): FunctionFields {
  const { revisions = [], revision = 0 } = fields;
  return {
    ...fields,
    deployedRevision: revision,
    revisions: revisions.map((each) => (each.number === revision ? { ...each, deployed: true } : each)),
  };
}
