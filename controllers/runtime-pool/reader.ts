/**
 * A temporary Pod that reads a Runtime's store when no Pod of the pool can. It runs only the agent, with the agent's
 * identity.
 */

import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import { agentVersionOf, currentAgentVersion } from "#api/runtimes/agent-version.ts";
import { devicesOf } from "#api/runtimes/devices.ts";
import { podContainers, podVolumes } from "#api/runtimes/pod-layout.ts";
import type { PodTemplateSpec, ReplicaSet } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { storeAccess, storeOfPod } from "#stores/descriptors.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import type { Plan } from "./observe.ts";

/** Used instead of a template hash for the reader's ReplicaSet, which is not part of the pool. */
export const readerHash = "reader";

/** The reader exists for as long as an annotation on the Runtime requests it. An outdated reader is replaced. */
export function observeReader({ metadata, spec }: Runtime, set: ReplicaSet | undefined, time: ReconcileTime): Plan {
  const isRequested = !time.hasPassed(parseTime(metadata.annotations?.[annotations.readUntil]) ?? 0);
  if (spec.artifactStore !== undefined && isRequested && (set === undefined || isCurrent(set.spec.template, spec)))
    return {
      changes:
        set === undefined ? [{ kind: "create", replicas: 1, reason: "a client needs a Pod to read artifacts" }] : [],
    };

  const reason = "its Pod for reading artifacts is outdated or no longer needed";
  return { changes: set === undefined ? [] : [{ kind: "remove", set, reason }] };
}

const isCurrent = (reader: PodTemplateSpec, { artifactStore }: Runtime["spec"]): boolean =>
  agentVersionOf(reader) === currentAgentVersion &&
  jsonEqual(storeAccess(storeOfPod(reader))?.args, storeAccess(artifactStore)?.args);

/**
 * The reader has no RuntimeClass, because it runs no user code. Kubernetes accepts `overhead` only with a RuntimeClass.
 * The reader gets no devices, which the pool needs.
 *
 * @param pool the pool's template, from which the reader inherits its placement and user
 */
export function readerTemplate(pool: PodTemplateSpec): PodTemplateSpec {
  const { runtimeClassName: _class, overhead: _overhead, resourceClaims: _claims, ...inherited } = pool.spec;
  const { initContainers = [], volumes = [], ...spec } = inherited;
  const containers = initContainers
    .filter(({ name }) => name === podContainers.agent)
    .map(({ restartPolicy: _policy, lifecycle: _hook, ...agent }) => ({
      ...agent,
      args: [...(agent.args ?? []), "--role=reader"],
      volumeMounts: (agent.volumeMounts ?? []).filter(
        ({ name }) => name !== podVolumes.workspace && name !== podVolumes.executor,
      ),
    }));
  const tolerations = [...(spec.tolerations ?? []), ...deviceTolerations(pool)];
  const mounted = new Set(containers.flatMap(({ volumeMounts }) => volumeMounts.map(({ name }) => name)));
  return {
    ...pool,
    spec: {
      ...spec,
      ...(tolerations.length > 0 && { tolerations }),
      containers,
      volumes: volumes.filter(({ name }) => mounted.has(name)),
      // Nothing satisfies this gate, so the Pod is never ready and gets no Runs or workspaces.
      readinessGates: [{ conditionType: "kruntimes.io/takes-runs" }],
    },
  };
}

/**
 * The admission plugin ExtendedResourceToleration lets a Pod that requests a device onto the nodes that are tainted for
 * it. The reader has the pool's node selector, so it needs the same tolerations.
 */
const deviceTolerations = ({ spec }: PodTemplateSpec) =>
  devicesOf(spec).map((key) => ({ key, operator: "Exists", effect: "NoSchedule" }));
