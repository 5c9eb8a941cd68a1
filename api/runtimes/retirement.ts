/**
 * How the controller and the agent ensure that no Run starts on an idle Pod that autoscaling is removing.
 *
 * 1. The controller marks the Pod, and waits for {@link settleMs} after it has observed the mark.
 * 2. The controller asks the API server for the Pod's Runs, and removes the Pod only if there are none.
 * 3. The agent claims a Run only if a read of its Pod, started at most {@link podCheckMs} before the Run arrived, shows
 *    no mark.
 *
 * Step 2 finds every Run that was assigned before it. For any later Run, the agent's read begins after the mark was
 * stored.
 */
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";

/** A ReplicaSet deletes Pods with this deletion cost first. All other Pods have a cost of 0. */
export const retiringDeletionCost = "-1000";

/** How long the agent relies on one read of its Pod. */
export const podCheckMs = 1000;

/**
 * How long a Pod stays marked before it is removed. In this time, the ReplicaSet controller also learns which Pods to
 * delete.
 */
export const settleMs = 2 * podCheckMs;

export const isMarkedForRemoval = ({ metadata }: KubeObject): boolean =>
  metadata.annotations?.[annotations.deletionCost] === retiringDeletionCost;
