/**
 * How a Function relates to its replicas and revisions. The controller, the routers and the clients all rely on these
 * rules.
 */
import { parseDuration } from "#util/duration.ts";
import type { FunctionResource, FunctionRevision, FunctionSpec } from "../kinds/function.ts";
import type { Run } from "../kinds/run.ts";
import { apiVersion, labels } from "../labels.ts";
import type { KubeObject, OwnerReference } from "../meta.ts";
import { functions } from "../resources.ts";

/**
 * Returns the label selector for the replicas of a Function. Anyone can set a label, so also check {@link isReplicaOf}.
 */
export const replicaSelector = (name: string): string => `${labels.function}=${name}`;

/** Returns the Function that controls an object. Admission lets only the controller set this reference on a Run. */
export const controllingFunction = ({ metadata }: KubeObject): OwnerReference | undefined =>
  metadata.ownerReferences?.find(
    (owner) => owner.controller === true && owner.kind === functions.kind && owner.apiVersion === apiVersion,
  );

/** Whether a Run is a replica of this Function, and not of an earlier Function that had the same name. */
export const isReplicaOf = (run: KubeObject, owner: KubeObject): boolean =>
  controllingFunction(run)?.uid === owner.metadata.uid;

/**
 * Whether a replica can receive calls. The controller retires a replica with a `Drain` termination. The replica then
 * finishes the calls that it has accepted, and rejects later calls before they start, so a router can send them to
 * another replica.
 */
export const acceptsCalls = ({ metadata, spec, status }: Run): boolean =>
  status?.phase === "Ready" && spec.termination === undefined && metadata.deletionTimestamp === undefined;

export interface FunctionScaling {
  readonly minReplicas: number;
  readonly maxReplicas: number;
  readonly targetCalls: number;
  readonly idleTimeoutMs: number;
}

/** Returns the scaling settings with defaults applied. Without autoscaling, the minimum and the maximum are equal. */
export function scalingOf({ replicas = 1, autoscaling, template }: FunctionSpec): FunctionScaling {
  return {
    minReplicas: autoscaling?.minReplicas ?? replicas,
    maxReplicas: autoscaling?.maxReplicas ?? replicas,
    targetCalls: autoscaling?.targetCalls ?? template.spec.mode?.function?.parallelism ?? 4,
    idleTimeoutMs: parseDuration(autoscaling?.idleTimeout) ?? 60_000,
  };
}

/**
 * Returns the revision to roll back to: the given number, or by default the newest earlier revision that was deployed.
 * To roll back, a client replaces `spec.template` with the `data` of that revision's ControllerRevision.
 */
export function rollbackTarget({ status }: FunctionResource, number?: number): FunctionRevision | undefined {
  return status?.revisions?.findLast((revision) =>
    number === undefined
      ? revision.deployed === true && revision.number !== status.revision
      : revision.number === number,
  );
}

/** Returns the index in the name of a Function's replica or a Batch's chunk, or 0 if the name has none. */
export function replicaIndex(name: string): number {
  return Number(/-(\d+)$/.exec(name)?.[1] ?? 0);
}
