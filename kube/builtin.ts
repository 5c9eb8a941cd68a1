/**
 * The built-in kinds that this project reads or writes. Their types come from `@kubernetes/client-node`, which is not
 * loaded at run time. The overrides narrow strings to their possible values, and require the fields that the API server
 * always sets.
 */
import type * as k8s from "@kubernetes/client-node";
import type { Condition, KubeObject, OwnerReference } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";

/**
 * A model as JSON. The library's client converts times to `Date` and renames `from`, but this project's client does
 * not.
 */
type Wire<T> = T extends Date
  ? string
  : T extends readonly (infer Item)[]
    ? Wire<Item>[]
    : T extends object
      ? { [Key in keyof T as Key extends "_from" ? "from" : Key]: Wire<T[Key]> }
      : T;
type Model<T, Overrides> = Omit<Wire<T>, keyof Overrides> & Overrides;
type Kind<T, Overrides = unknown> = Model<T, KubeObject & Overrides>;

/** Fields that are passed through without being read. */
export interface Open {
  [field: string]: unknown;
}

export type EnvVar = Wire<k8s.V1EnvVar>;
export type VolumeMount = Wire<k8s.V1VolumeMount>;
export type Volume = Wire<k8s.V1Volume>;
export type Container = Wire<k8s.V1Container>;
export type PodSpec = Wire<k8s.V1PodSpec>;
/** The containers of a local cluster have no image. */
export type ContainerStatus = Model<k8s.V1ContainerStatus, { image?: string; imageID?: string }>;
export type PodCondition = Model<
  k8s.V1PodCondition,
  { status: Condition["status"]; lastTransitionTime?: string | null }
>;
export type PodStatus = Model<
  k8s.V1PodStatus,
  {
    phase?: "Pending" | "Running" | "Succeeded" | "Failed" | "Unknown";
    conditions?: PodCondition[];
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  }
>;
export type Pod = Kind<k8s.V1Pod, { spec: PodSpec; status?: PodStatus }>;

export interface PodTemplateSpec {
  metadata?: Pick<k8s.V1ObjectMeta, "labels" | "annotations" | "finalizers">;
  spec: PodSpec;
}

type LabelSelectorRequirement = Model<
  k8s.V1LabelSelectorRequirement,
  { operator: "In" | "NotIn" | "Exists" | "DoesNotExist" }
>;
type LabelSelector = Model<k8s.V1LabelSelector, { matchExpressions?: LabelSelectorRequirement[] }>;
export type ReplicaSet = Kind<
  k8s.V1ReplicaSet,
  {
    spec: Model<k8s.V1ReplicaSetSpec, { selector: LabelSelector; template: PodTemplateSpec }>;
    status?: Model<k8s.V1ReplicaSetStatus, { conditions?: PodCondition[] }>;
  }
>;
export type Namespace = Kind<k8s.V1Namespace>;
export type Secret = Kind<k8s.V1Secret>;
export type ConfigMap = Kind<k8s.V1ConfigMap>;
export type Event = Kind<k8s.EventsV1Event, { type?: "Normal" | "Warning" }>;
type LeaseSpec = Wire<k8s.V1LeaseSpec>;
export type Lease = Kind<k8s.V1Lease, { spec?: { [Key in keyof LeaseSpec]: LeaseSpec[Key] | null } }>;
export type ServiceAccount = Kind<k8s.V1ServiceAccount>;
export type PersistentVolumeClaim = Kind<k8s.V1PersistentVolumeClaim, { spec: Wire<k8s.V1PersistentVolumeClaimSpec> }>;
export type ControllerRevision = Kind<k8s.V1ControllerRevision, { data?: Open; revision: number }>;
export type RoleBinding = Kind<k8s.V1RoleBinding>;
export type Service = Kind<k8s.V1Service, { spec: Wire<k8s.V1ServiceSpec> }>;
export type NetworkPolicyPeer = Wire<k8s.V1NetworkPolicyPeer>;
export type NetworkPolicy = Kind<
  k8s.V1NetworkPolicy,
  { spec: Model<k8s.V1NetworkPolicySpec, { podSelector: LabelSelector }> }
>;
export type PodDisruptionBudget = Kind<
  k8s.V1PodDisruptionBudget,
  { spec: Model<k8s.V1PodDisruptionBudgetSpec, { selector: LabelSelector }> }
>;
export type Node = Kind<k8s.V1Node>;

function kind<T extends KubeObject>(
  group: string,
  version: string,
  name: string,
  plural: string,
  namespaced = true,
): ResourceType<T> {
  return { group, version, kind: name, plural, namespaced };
}

export const pods = kind<Pod>("", "v1", "Pod", "pods");
export const replicaSets = kind<ReplicaSet>("apps", "v1", "ReplicaSet", "replicasets");
export const namespaces = kind<Namespace>("", "v1", "Namespace", "namespaces", false);
export const nodes = kind<Node>("", "v1", "Node", "nodes", false);
export const secrets = kind<Secret>("", "v1", "Secret", "secrets");
export const configMaps = kind<ConfigMap>("", "v1", "ConfigMap", "configmaps");
export const events = kind<Event>("events.k8s.io", "v1", "Event", "events");
export const leases = kind<Lease>("coordination.k8s.io", "v1", "Lease", "leases");
export const serviceAccounts = kind<ServiceAccount>("", "v1", "ServiceAccount", "serviceaccounts");
export const persistentVolumeClaims = kind<PersistentVolumeClaim>(
  "",
  "v1",
  "PersistentVolumeClaim",
  "persistentvolumeclaims",
);
export const controllerRevisions = kind<ControllerRevision>("apps", "v1", "ControllerRevision", "controllerrevisions");
export const roleBindings = kind<RoleBinding>("rbac.authorization.k8s.io", "v1", "RoleBinding", "rolebindings");
export const clusterRoles = kind<KubeObject>("rbac.authorization.k8s.io", "v1", "ClusterRole", "clusterroles", false);
export const services = kind<Service>("", "v1", "Service", "services");
export const networkPolicies = kind<NetworkPolicy>("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies");
export const podDisruptionBudgets = kind<PodDisruptionBudget>(
  "policy",
  "v1",
  "PodDisruptionBudget",
  "poddisruptionbudgets",
);

/** Returns the `apiVersion` of a kind, which is `v1` or `GROUP/VERSION`. */
export function apiVersionOf(resource: Pick<ResourceType<KubeObject>, "group" | "version">): string {
  return resource.group === "" ? resource.version : `${resource.group}/${resource.version}`;
}

/**
 * Returns the owner reference that makes `owner` the controller of an object. The object is garbage-collected when the
 * owner is deleted.
 */
export function controllerReference<T extends KubeObject>(resource: ResourceType<T>, owner: T): OwnerReference {
  const { name, uid } = owner.metadata;
  if (uid === undefined)
    throw new Error(`${resource.kind} ${name} has no uid; read it from the API before using it as an owner`);
  return {
    apiVersion: apiVersionOf(resource),
    kind: resource.kind,
    name,
    uid,
    controller: true,
    blockOwnerDeletion: true,
  };
}
