/** Builds the replica Runs of a Function, and classifies the existing ones. */
import { acceptsCalls, replicaIndex } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionRevision, FunctionTemplate } from "#api/kinds/function.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { annotations, apiVersion, labels, nodeTopology, runtimePodTopology } from "#api/labels.ts";
import { isDeleting, type New, type NewMeta } from "#api/meta.ts";
import { replicaName } from "#api/names.ts";
import { functions } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { atCommit } from "#api/sources/git.ts";
import { hasPodEnded, isDraining, isReady } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";

export interface Replica {
  readonly run: Run;
  /** The hash of its revision. */
  readonly hash: string;
  /** A replica that was created later has a higher index. */
  readonly index: number;
  readonly state: "starting" | "ready" | "retiring" | "finished";
  /** Whether its Pod is draining or unhealthy. Such a replica serves only until its replacement is ready. */
  readonly isLeaving: boolean;
}

/** @param pod the Run's Pod, if it is in the cache */
export function replicaOf(run: Run, pod: Pod | undefined): Replica {
  const state = stateOf(run);
  const isOnPod = pod !== undefined && pod.metadata.uid === run.status?.assignedPodUID;
  // A replica can start on a new Pod before the Pod is reported as ready.
  const isEarly = state === "starting" || pod?.status?.phase === "Pending";
  return {
    run,
    hash: run.metadata.labels?.[labels.functionRevision] ?? "",
    index: replicaIndex(run.metadata.name),
    state,
    isLeaving: isOnPod && (isEarly ? isShuttingDown(pod) : !keepsReplicas(pod)),
  };
}

function stateOf(run: Run): Replica["state"] {
  if (isTerminal(run.status?.phase)) return "finished";
  if (run.spec.termination !== undefined || run.metadata.deletionTimestamp !== undefined) return "retiring";
  return acceptsCalls(run) ? "ready" : "starting";
}

const isShuttingDown = (pod: Pod): boolean => isDraining(pod) || isDeleting(pod) || hasPodEnded(pod);

/** Whether replicas can stay on the Pod. */
export const keepsReplicas = (pod: Pod): boolean => isReady(pod) && !isShuttingDown(pod);

/** Returns the metadata that ties a replica or a ControllerRevision to its Function. */
export function childMetadata(
  { metadata }: FunctionResource,
  name: string,
  extraLabels: Readonly<Record<string, string>>,
): NewMeta & { labels: Record<string, string> } {
  return {
    name,
    namespace: metadata.namespace ?? "",
    labels: { [labels.function]: metadata.name, ...extraLabels },
    ownerReferences: [{ apiVersion, kind: functions.kind, name: metadata.name, uid: metadata.uid, controller: true }],
  };
}

/** Builds a replica. It uses the same share of the Runtime as a Run that the Function's author creates directly. */
export function buildReplica(
  owner: FunctionResource,
  template: FunctionTemplate,
  { hash, commit }: Pick<FunctionRevision, "hash" | "commit">,
  index: number,
): New<Run> {
  const metadata = childMetadata(owner, replicaName(owner.metadata, index), { [labels.functionRevision]: hash });
  const {
    [annotations.submitter]: _submitter,
    [annotations.shareGroup]: _group,
    ...userAnnotations
  } = template.metadata?.annotations ?? {};
  const submitter = owner.metadata.annotations?.[annotations.submitter];
  const mode = template.spec.mode?.function;
  return {
    metadata: {
      ...metadata,
      labels: { ...template.metadata?.labels, ...metadata.labels },
      annotations: { ...userAnnotations, ...(submitter !== undefined && { [annotations.submitter]: submitter }) },
    },
    spec: {
      ...atCommit(template.spec, commit),
      ...(mode !== undefined && { mode: { function: { installDependencies: true, ...mode } } }),
      // An isolated Run cannot have an affinity.
      ...(template.spec.isolation !== "Pod" && { affinity: spread(template.spec.affinity, metadata.labels) }),
    },
  };
}

/** Adds a preference for Pods and nodes that have no replica of the same revision. */
function spread(affinity: RunSpec["affinity"], matchLabels: Record<string, string>): NonNullable<RunSpec["affinity"]> {
  const spreadTerms = ([runtimePodTopology, nodeTopology] as const).map((topologyKey) => ({
    weight: 100,
    runAffinityTerm: { labelSelector: { matchLabels }, topologyKey },
  }));
  const userTerms = affinity?.runAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return {
    ...affinity,
    runAntiAffinity: {
      ...affinity?.runAntiAffinity,
      preferredDuringSchedulingIgnoredDuringExecution: [...userTerms, ...spreadTerms],
    },
  };
}
