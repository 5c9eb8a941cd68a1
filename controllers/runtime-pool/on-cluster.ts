import type { Installation } from "#agent-link/port.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { podPaths, podPorts, podVolumes, tokenDirectory } from "#api/runtimes/pod-layout.ts";
import type { Container, NetworkPolicyPeer, Volume } from "#kube/builtin.ts";

/**
 * The settings that only Pods on a real cluster need. On a local cluster, a Pod is a group of processes with no image,
 * token or probe.
 */
export interface ClusterSettings {
  /** The pull policy of the kruntimes containers. By default, Kubernetes derives it from the tag. */
  readonly imagePullPolicy: "Always" | "IfNotPresent" | "Never" | undefined;
  /** Pull Secrets for the kruntimes image. They must exist in each Runtime's namespace. */
  readonly imagePullSecrets: readonly string[];
  /** ClusterRole that agents are bound to in their namespace. */
  readonly agentRole: string;
  /** The installation whose run-extension-api and gateway may call agents. If absent, no caller is allowed. */
  readonly installation?: Installation;
  /** Whether the run-extension-api uses the host network, where no Pod selector matches it. */
  readonly hasHostNetworkCallers?: boolean;
  /** The NetworkPolicyPeers that may scrape the metrics of agents. */
  readonly metricsFrom?: readonly NetworkPolicyPeer[];
  /** Whether Istio may add a sidecar to the Pods. */
  readonly hasIstio?: boolean;
  /** The resources of the agent. */
  readonly agentResources: {
    readonly requests?: Readonly<Record<string, string>>;
    readonly limits?: Readonly<Record<string, string>>;
  };
}

/** The directory of the programs in the kruntimes image. */
export const imagePrograms = "/usr/lib/kruntimes";

/** The exact lifetime does not matter, because the kubelet replaces a token after 80% of its lifetime. */
const tokenSeconds = 3600;

/** Returns the operator's settings for the agent's container, with the Runtime's overrides. */
export function platformContainer(
  { imagePullPolicy, agentResources }: ClusterSettings,
  { agent }: RuntimeSpec,
): Partial<Container> {
  const merged = (key: "requests" | "limits") =>
    (agentResources[key] ?? agent?.resources?.[key]) && {
      [key]: { ...agentResources[key], ...agent?.resources?.[key] },
    };
  return {
    ...(imagePullPolicy === undefined ? {} : { imagePullPolicy }),
    resources: { ...merged("requests"), ...merged("limits") },
  };
}

const probe = (path: string) => ({ httpGet: { path, port: podPorts.agent } });

/**
 * Copies the executor into the Pod. The kubelet does not start `runtime` until this hook has returned. An init
 * container would delay every Pod by another second, because the kubelet checks containers once per second.
 */
const injectHook = {
  postStart: { exec: { command: [`${imagePrograms}/kruntimes`, "inject", `--target=${podPaths.executor}`] } },
};

/**
 * The agent's flags, mounts and probes. There is no startup probe, because the kubelet would not start `runtime` until
 * it passed.
 */
export const agentOnCluster = {
  args: [`--port=${podPorts.agent}`],
  mounts: [
    { name: podVolumes.token, mountPath: tokenDirectory, readOnly: true },
    { name: podVolumes.agentTmp, mountPath: "/tmp" },
    { name: podVolumes.executor, mountPath: podPaths.executor },
  ],
  fields: {
    lifecycle: injectHook,
    ports: [{ name: "agent", containerPort: podPorts.agent }],
    // A Pod accepts Runs as soon as this probe passes. It runs often, because users are waiting for it.
    readinessProbe: { ...probe("/readyz"), periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2 },
    livenessProbe: { ...probe("/healthz"), periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 },
  } satisfies Partial<Container>,
} as const;

/**
 * Probes of the `runtime` container, for policies that require them. The executor has no port, so they ask the agent. A
 * restart ends all Runs in the Pod, so the liveness probe waits much longer than a restart of the agent takes.
 */
export const defaultProbes = {
  readinessProbe: { ...probe("/readyz"), periodSeconds: 1, timeoutSeconds: 2, failureThreshold: 5 },
  livenessProbe: { ...probe("/healthz"), periodSeconds: 30, timeoutSeconds: 5, failureThreshold: 20 },
} as const;

/** Lets the agent finish its Runs before `runtime` is stopped. */
export const drainHook = { preStop: probe("/drain") };

/** The token is in a volume that only the agent mounts, so nothing else in the Pod can use the agent's identity. */
export function clusterVolumes(): Volume[] {
  return [
    {
      name: podVolumes.token,
      projected: {
        sources: [
          { serviceAccountToken: { path: "token", expirationSeconds: tokenSeconds } },
          { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
        ],
      },
    },
    { name: podVolumes.agentTmp, emptyDir: {} },
  ];
}
