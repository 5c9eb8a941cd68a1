import type { Runtime } from "#api/kinds/runtime.ts";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import { annotations, labels } from "#api/labels.ts";
import { gracePeriodOf } from "#api/runs/grace-period.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";
import { confinementOf } from "#api/runtimes/confinement.ts";
import { podContainers, podPaths, podPorts, podVolumes, referencePaths } from "#api/runtimes/pod-layout.ts";
import { identityArgs } from "#api/runtimes/program-identity.ts";
import { capacityOf, drainTimeoutOf, logBudgetOf } from "#api/runtimes/spec.ts";
import type { Container, Open, PodTemplateSpec, Volume, VolumeMount } from "#kube/builtin.ts";
import { storeAccess } from "#stores/descriptors.ts";
import type { PreviousCluster } from "#stores/port.ts";
import { previousClustersArgs } from "#stores/previous-clusters.ts";
import { stableJson } from "#util/json.ts";
import type { Machine } from "./growth.ts";
import { identityName } from "./identity.ts";
import { limitArgs } from "./limit-args.ts";
import {
  agentOnCluster,
  type ClusterSettings,
  clusterVolumes,
  defaultProbes,
  drainHook,
  platformContainer,
} from "./on-cluster.ts";
import { references } from "./references.ts";
import { podAnnotations } from "./service-account-annotations.ts";

/** The operator's settings for all pools. */
export interface PoolSettings {
  /** The kruntimes image, which the agent runs. */
  readonly image: string;
  /** The UID of the kube-system Namespace, which marks this cluster's artifacts. */
  readonly clusterUid: string;
  readonly previousClusters?: readonly PreviousCluster[];
  /** The interval between sweeps of a Runtime's artifacts, in milliseconds. The agent supplies the default. */
  readonly sweepIntervalMs?: number;
  /** Whether agents must keep the logs and artifacts of archived runs. */
  readonly hasArchive?: boolean;
  /** Whether all autoscaling keeps a Pod for the files of a failed job. An idle Pod of a local cluster costs little. */
  readonly keepsPodsForFailedJobs?: boolean;
  /** Observes the programs of Runs. Only a local cluster can do that. */
  readonly activityOf?: Machine["activityOf"];
  /** Whether the API server has Node objects, which can be cordoned. Default: true if `cluster` is set. */
  readonly hasNodes?: boolean;
  /** Absent for a local cluster. */
  readonly cluster?: ClusterSettings;
}

/** The user and group of all containers in a Pod, unless the template overrides them at the Pod level. */
const defaultUser = 65532;

/**
 * The extra grace period after the drain timeout, in which the agent ends the remaining Runs and records their results.
 */
const graceAfterDrainMs = 30_000;

const socket = `${podPaths.socket}/executor.sock`;
const logSpool = "/log-spool";

const shutdownMs = ({ spec }: Runtime): number => drainTimeoutOf(spec) + (gracePeriodOf(spec) ?? 0) + graceAfterDrainMs;

/** The agent stops single Runs, and the executor stops the Runs that outlast a drain. */
const gracePeriodArgs = ({ spec }: Runtime): string[] =>
  spec.terminationGracePeriod === undefined ? [] : [`--grace-period=${spec.terminationGracePeriod}`];

const keepsLogs = ({ spec }: Runtime) => logBudgetOf(spec) > 0;

/**
 * Builds the Pod template of a Runtime's pool from the user's template. It makes the executor the command of the
 * `runtime` container, and adds the agent as a native sidecar.
 */
export function podTemplate(runtime: Runtime, settings: PoolSettings): PodTemplateSpec {
  const { template, terminationGracePeriod } = runtime.spec;
  const confinement = confinementOf(runtime.spec);
  const { cluster } = settings;
  const user = template.spec as PodTemplateSpec["spec"];
  const metadata = (template.metadata ?? {}) as NonNullable<PodTemplateSpec["metadata"]>;
  const [runtimeContainer, ...others] = user.containers;
  if (runtimeContainer === undefined) throw new Error(`Runtime ${runtime.metadata.name} has no container`);

  const userContainers = [...(user.initContainers ?? []), ...user.containers];
  const allButAgent = userContainers.map(({ name }) => name);
  return {
    metadata: {
      labels: {
        ...(cluster && { [labels.excludeFromBackup]: "true" }),
        ...metadata.labels,
        [labels.runtime]: runtime.metadata.name,
        [labels.name]: "kruntimes",
        [labels.component]: "runtime",
        [labels.instance]: runtime.metadata.name,
        [labels.managedBy]: "kruntimes",
        ...(keepsLogs(runtime) && { [labels.keepsLogs]: "true" }),
        ...(confinement !== "Disabled" && { [labels.confinement]: confinement }),
      },
      // The disruption budget protects a new Pod. On GKE Autopilot, `safe-to-evict: "false"` would request extended run
      // time for it, which costs more.
      annotations: {
        ...(cluster?.hasIstio && { [annotations.istioExcludedPorts]: `${podPorts.agent},${podPorts.services}` }),
        ...podAnnotations(runtime, allButAgent),
        ...metadata.annotations,
        ...storeAccess(runtime.spec.artifactStore)?.annotations?.(allButAgent),
        ...(terminationGracePeriod && { [annotations.gracePeriod]: terminationGracePeriod }),
        [annotations.agentVersion]: String(currentAgentVersion),
        ...(settings.hasArchive && { [annotations.archiveAware]: "true" }),
        [annotations.capacity]: stableJson(capacityOf(runtime.spec) ?? {}),
      },
    },
    spec: {
      ...user,
      automountServiceAccountToken: false,
      ...(cluster && { serviceAccountName: identityName(runtime.metadata.name), ...pullSecrets(user, cluster) }),
      terminationGracePeriodSeconds: Math.ceil(shutdownMs(runtime) / 1000),
      securityContext: {
        runAsNonRoot: true,
        runAsUser: defaultUser,
        runAsGroup: defaultUser,
        fsGroup: defaultUser,
        fsGroupChangePolicy: "OnRootMismatch",
        seccompProfile: { type: "RuntimeDefault" },
        ...user.securityContext,
      },
      tolerations: withUnreachable(user.tolerations ?? []),
      initContainers: [...(user.initContainers ?? []).map(unprivileged), agent(runtime, settings)],
      containers: [server(runtime, runtimeContainer, cluster), ...others.map(unprivileged)],
      volumes: [...(user.volumes ?? []), ...volumes(runtime), ...(cluster ? clusterVolumes() : [])],
    },
  };
}

/** Changes the capacity that a Pod declares to the scheduler, and that its agent enforces. */
export function withCapacity({ metadata, spec }: PodTemplateSpec, capacity: Amounts): PodTemplateSpec {
  const withFlag = (arg: string) => (arg.startsWith("--capacity=") ? `--capacity=${stableJson(capacity)}` : arg);
  const initContainers = (spec.initContainers ?? []).map((container) =>
    container.name === podContainers.agent ? { ...container, args: (container.args ?? []).map(withFlag) } : container,
  );
  return {
    metadata: { ...metadata, annotations: { ...metadata?.annotations, [annotations.capacity]: stableJson(capacity) } },
    spec: { ...spec, initContainers },
  };
}

const hardened = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ["ALL"] },
};

const mount = (name: string, mountPath: string, readOnly?: true): VolumeMount => ({
  name,
  mountPath,
  ...(readOnly && { readOnly }),
});

function agent(runtime: Runtime, settings: PoolSettings): Container {
  const { cluster } = settings;
  const store = storeAccess(runtime.spec.artifactStore);
  const maxArtifactBytes = runtime.spec.artifactStore?.maxArtifactBytes;
  const retention = runtime.spec.artifactStore?.artifactRetention;
  const cacheBudget = runtime.spec.artifactStore?.cacheBudgetBytes;
  const installationBudget = runtime.spec.artifactStore?.installationBudgetBytes;
  const installation = cluster?.installation;
  const referenceMounts = references(runtime.spec);
  return {
    name: podContainers.agent,
    image: settings.image,
    restartPolicy: "Always",
    args: [
      "agent",
      `--runtime=${runtime.metadata.name}`,
      `--runtime-uid=${runtime.metadata.uid}`,
      `--socket=${socket}`,
      `--workspace-root=${podPaths.workspace}`,
      `--capacity=${stableJson(capacityOf(runtime.spec) ?? {})}`,
      `--drain-timeout=${drainTimeoutOf(runtime.spec)}ms`,
      ...gracePeriodArgs(runtime),
      `--cluster-uid=${settings.clusterUid}`,
      ...(store === undefined
        ? []
        : [
            ...store.args,
            ...previousClustersArgs(settings.previousClusters),
            ...(settings.hasArchive ? ["--archive=true"] : []),
            ...(maxArtifactBytes === undefined ? [] : [`--max-artifact-bytes=${maxArtifactBytes}`]),
            ...(retention === undefined ? [] : [`--artifact-retention=${retention}`]),
            ...(cacheBudget === undefined ? [] : [`--cache-budget=${cacheBudget}`]),
            ...(installationBudget === undefined ? [] : [`--installation-budget=${installationBudget}`]),
            ...(settings.sweepIntervalMs === undefined ? [] : [`--sweep-interval=${settings.sweepIntervalMs}ms`]),
          ]),
      `--log-spool=${logSpool}`,
      `--log-budget=${logBudgetOf(runtime.spec)}`,
      ...(installation ? [`--installation=${installation.namespace}/${installation.name}`] : []),
      `--service-port=${podPorts.services}`,
      ...(referenceMounts.length === 0 ? [] : [`--references=${referencePaths.root}`]),
      ...identityArgs(runtime.spec.identity),
      ...(cluster ? agentOnCluster.args : []),
    ],
    env: [
      { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "POD_NAMESPACE", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } },
      { name: "POD_UID", valueFrom: { fieldRef: { fieldPath: "metadata.uid" } } },
      ...(installation ? [{ name: "POD_IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } }] : []),
      // Node has four threads for file I/O, and a hung volume blocks one per transfer. More threads let other work
      // continue.
      { name: "UV_THREADPOOL_SIZE", value: "16" },
      ...(runtime.spec.agent?.env ?? []),
    ],
    volumeMounts: [
      mount(podVolumes.workspace, podPaths.workspace),
      mount(podVolumes.socket, podPaths.socket),
      ...(store?.mounts ?? []),
      mount(podVolumes.logSpool, logSpool),
      ...referenceMounts.map((reference) => reference.mount),
      ...(cluster ? agentOnCluster.mounts : []),
      ...(runtime.spec.agent?.volumeMounts ?? []).map(({ name, mountPath }) => mount(name, mountPath, true)),
    ],
    securityContext: hardened,
    ...(cluster && { ...agentOnCluster.fields, ...platformContainer(cluster, runtime.spec) }),
  };
}

/**
 * Applies the settings that `restricted` namespaces require to a template's container, unless the container overrides
 * them.
 */
const unprivileged = (container: Container): Container => ({
  ...container,
  securityContext: {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
    ...container.securityContext,
  },
});

/**
 * Builds the user's container. It keeps everything except the command, the arguments and the paths that kruntimes
 * mounts.
 */
function server(runtime: Runtime, container: Container, cluster: ClusterSettings | undefined): Container {
  const { interpreter, command } = runtime.spec.server ?? {};
  const confinement = confinementOf(runtime.spec);
  return {
    ...(cluster && runtime.spec.defaultProbes && defaultProbes),
    ...unprivileged(container),
    command: [`${podPaths.executor}/tini`, "--", `${podPaths.executor}/kruntimes`],
    args: [
      "executor",
      `--socket=${socket}`,
      ...(command === undefined
        ? [`--interpreter=${interpreter ?? "bash"}`]
        : command.map((arg) => `--command=${arg}`)),
      ...gracePeriodArgs(runtime),
      ...limitArgs(runtime.spec, cluster),
      ...(confinement === "Disabled" ? [] : [`--confinement=${confinement}`, `--workspace-root=${podPaths.workspace}`]),
    ],
    volumeMounts: [
      ...(container.volumeMounts ?? []),
      mount(podVolumes.workspace, podPaths.workspace),
      mount(podVolumes.socket, podPaths.socket),
      mount(podVolumes.executor, podPaths.executor, true),
    ],
    ...(cluster && { lifecycle: { ...(container.lifecycle as object | undefined), ...drainHook } }),
  };
}

/** Combines the template's pull Secrets with the pull Secrets for the kruntimes image. */
function pullSecrets(user: PodTemplateSpec["spec"], { imagePullSecrets }: ClusterSettings): Open {
  const userSecrets = (user.imagePullSecrets ?? []) as readonly { readonly name?: string }[];
  const missing = imagePullSecrets.filter((name) => !userSecrets.some((secret) => secret.name === name));
  return missing.length === 0 ? {} : { imagePullSecrets: [...userSecrets, ...missing.map((name) => ({ name }))] };
}

function volumes(runtime: Runtime): Volume[] {
  const source = Object.entries(runtime.spec.workspace ?? {})[0] ?? ["emptyDir", {}];
  const builtInVolumes: Volume[] = [
    { name: podVolumes.workspace, [source[0]]: source[1] },
    { name: podVolumes.executor, emptyDir: {} },
    { name: podVolumes.socket, emptyDir: {} },
    { name: podVolumes.logSpool, emptyDir: {} },
  ];
  const store = storeAccess(runtime.spec.artifactStore)?.volumes ?? [];
  return [...builtInVolumes, ...store, ...references(runtime.spec).map((reference) => reference.volume)];
}

/**
 * Evicts Pods from a lost node after one minute instead of five, unless the template sets its own tolerations for that.
 */
function withUnreachable(tolerations: readonly Record<string, unknown>[]): Record<string, unknown>[] {
  const key = "node.kubernetes.io/unreachable";
  if (tolerations.some((toleration) => toleration.key === key)) return [...tolerations];
  return [...tolerations, { key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 60 }];
}
