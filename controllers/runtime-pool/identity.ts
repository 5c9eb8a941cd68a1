import { callerNames, type Installation } from "#agent-link/port.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import {
  apiVersionOf,
  clusterRoles,
  controllerReference,
  type NetworkPolicy,
  type PodDisruptionBudget,
  type RoleBinding,
  type ServiceAccount,
} from "#kube/builtin.ts";
import type { ClusterSettings } from "./on-cluster.ts";
import { readerHash } from "./reader.ts";
import { serviceAccountAnnotations } from "./service-account-annotations.ts";

/** Returns the name of the supporting objects that a Runtime's Pods need. */
export const identityName = (runtime: string): string => `runtime-${runtime}`;

function metadataOf(runtime: Runtime) {
  const { name, namespace } = runtime.metadata;
  return {
    name: identityName(name),
    ...(namespace === undefined ? {} : { namespace }),
    labels: {
      [labels.runtime]: name,
      [labels.name]: "kruntimes",
      [labels.component]: "runtime",
      [labels.instance]: name,
      [labels.managedBy]: "kruntimes",
      [labels.excludeFromBackup]: "true",
    },
    ownerReferences: [controllerReference(runtimes, runtime)],
  };
}

/**
 * Adds the agent role as a second owner. Kubernetes garbage-collects an object when its last owner is deleted. With the
 * Runtime as the only owner, the identity would be deleted before the Pods, and their agents could not record how their
 * Runs ended. Neither a finalizer nor Pod owners would keep it during a foreground deletion. The controller deletes the
 * object after the last Pod. If kruntimes is uninstalled, the role is deleted too, and Kubernetes collects the object.
 */
export function heldBy<T extends New<KubeObject>>(object: T, role: KubeObject | undefined): T {
  if (role?.metadata.uid === undefined) return object;

  const { name, uid } = role.metadata;
  const holder = { apiVersion: apiVersionOf(clusterRoles), kind: clusterRoles.kind, name, uid };
  const ownerReferences = [...(object.metadata.ownerReferences ?? []), holder];
  return { ...object, metadata: { ...object.metadata, ownerReferences } };
}

/**
 * Whether the agent role is the only remaining owner. Kubernetes removes an owner reference after that owner is
 * deleted.
 */
export const isLeftOver = ({ metadata: { ownerReferences = [] } }: KubeObject, agentRole: string): boolean =>
  ownerReferences.length > 0 &&
  ownerReferences.every(({ kind, name }) => kind === clusterRoles.kind && name === agentRole);

/**
 * The identity of a Runtime's agents. The token is not mounted automatically: the Pod template mounts it only into the
 * agent container.
 */
export function serviceAccountOf(runtime: Runtime): New<ServiceAccount> {
  const annotations = serviceAccountAnnotations(runtime);
  return {
    metadata: { ...metadataOf(runtime), ...(annotations && { annotations }) },
    automountServiceAccountToken: false,
  };
}

/** Builds the RoleBinding that grants the agents their permissions, in their namespace only. */
export function roleBindingOf(runtime: Runtime, clusterRole: string): New<RoleBinding> {
  const metadata = metadataOf(runtime);
  const { name, namespace } = metadata;
  return {
    metadata,
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: clusterRole },
    subjects: [{ kind: "ServiceAccount", name, ...(namespace === undefined ? {} : { namespace }) }],
  };
}

/**
 * Allows only the run-extension-api and the gateway to call a Pod of a pool, on one port. Work arrives through the API
 * server, and logs are read by the kubelet, which NetworkPolicies do not restrict. Policies are additive, so an
 * operator can add another policy to allow traffic to a container in the template. Scrapers get only the probe port.
 */
export function networkPolicyOf(
  runtime: Runtime,
  {
    installation,
    hasHostNetworkCallers,
    metricsFrom = [],
  }: Pick<ClusterSettings, "installation" | "hasHostNetworkCallers" | "metricsFrom">,
): New<NetworkPolicy> {
  const ports = [{ port: podPorts.services, protocol: "TCP" }];
  // An empty `from` would allow all sources.
  const scrapers =
    metricsFrom.length > 0 ? [{ ports: [{ port: podPorts.agent, protocol: "TCP" }], from: [...metricsFrom] }] : [];
  return {
    metadata: metadataOf(runtime),
    spec: {
      podSelector: { matchLabels: { [labels.runtime]: runtime.metadata.name } },
      policyTypes: ["Ingress"],
      // No portable rule matches the host network. The port still requires mutual TLS.
      ...(installation && {
        ingress: [{ ports, ...fromCallers(installation) }, ...(hasHostNetworkCallers ? [{ ports }] : []), ...scrapers],
      }),
    },
  };
}

const fromCallers = ({ namespace }: Installation) => ({
  from: callerNames.map((component) => ({
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
    podSelector: { matchLabels: { [labels.name]: "kruntimes", [labels.component]: component } },
  })),
});

/**
 * Blocks the eviction of a pool's Pods until the controller labels them as evictable (`eviction.ts`). A new Pod is
 * therefore protected before it gets its first work.
 */
export function disruptionBudgetOf(runtime: Runtime): New<PodDisruptionBudget> {
  return {
    metadata: metadataOf(runtime),
    spec: {
      maxUnavailable: 0,
      selector: {
        matchLabels: { [labels.runtime]: runtime.metadata.name },
        matchExpressions: [
          { key: labels.evictable, operator: "DoesNotExist" },
          { key: labels.templateHash, operator: "Exists" },
          { key: labels.templateHash, operator: "NotIn", values: [readerHash] },
        ],
      },
    },
  };
}
