import { scalingOf } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Replica } from "./replicas.ts";

/** A replica that the controller could not create. */
export interface Rejection {
  readonly hash: string;
  readonly run: string;
  readonly message: string;
}

/** A Pod of the Runtime that could take another replica. */
export interface OpenPod {
  readonly uid: string;
  readonly readySince: number;
}

/** Everything that the decisions about one Function depend on. */
export interface ObservedState {
  readonly owner: FunctionResource;
  /** The hash of the template in the spec. */
  readonly hash: string;
  /** Oldest first. */
  readonly replicas: readonly Replica[];
  /** The number of replicas that the spec and the calls in flight ask for. */
  readonly desired: number;
  /** This examines all Pods of the Runtime, so it is evaluated only when a decision needs it. */
  openPods(): readonly OpenPod[];
  readonly isRuntimeGrowing: boolean;
  /** Whether a waiting replica can get a slot only from an old replica. This examines all Runs. */
  staysFull(waiting: Run, old: Run): boolean;
  /** Whether a Pod has a free slot for the latest template, or the Runtime can add a Pod. This examines all Pods. */
  hasCapacity(): boolean;
  readonly rejection: Rejection | undefined;
}

export const latestRevision = ({ revisions }: FunctionStatus): FunctionRevision | undefined => revisions?.at(-1);

export const deployedRevision = (status: FunctionStatus): FunctionRevision | undefined =>
  status.revisions?.find(({ number }) => number === status.deployedRevision);

export const readyReplicas = ({ replicas }: ObservedState, hash?: string): Replica[] =>
  replicas.filter((replica) => replica.state === "ready" && (hash === undefined || replica.hash === hash));

/** Returns how many replicas the latest revision needs. A rollout loads one replica even if the Function is idle. */
export function wantedReplicas({ owner, desired }: ObservedState, { phase }: FunctionStatus): number {
  if (phase === "Terminating" || scalingOf(owner.spec).maxReplicas === 0) return 0;
  return phase === "Deployed" ? desired : Math.max(1, desired);
}
