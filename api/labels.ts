/** Label keys, annotation keys and other fixed names, including Kubernetes' recommended labels. */

export const group = "kruntimes.io";
export const version = "v1alpha1";
export const apiVersion = `${group}/${version}`;

export const labels = {
  /** Runtime that a Pod, Run or workspace belongs to. */
  runtime: "kruntimes.io/runtime",
  /** On a ReplicaSet of a pool and its Pods: hash of the Pod template. */
  templateHash: "kruntimes.io/template-hash",
  /** On a Pod whose agent keeps logs in the store of its Runtime, and reads them back. */
  keepsLogs: "kruntimes.io/keeps-logs",
  /** `Pod` on a Pod, and its ReplicaSet, that serves one Run with `isolation: Pod` and is thrown away. */
  isolation: "kruntimes.io/isolation",
  workflow: "workflows.kruntimes.io/workflow",
  workflowRun: "workflows.kruntimes.io/workflow-run",
  workflowRunUID: "workflows.kruntimes.io/workflow-run-uid",
  job: "workflows.kruntimes.io/job",
  step: "workflows.kruntimes.io/step",
  attempt: "workflows.kruntimes.io/attempt",
  /** On a WorkflowRun that `on.schedule` has started: the position of the entry. */
  schedule: "workflows.kruntimes.io/schedule",
  actor: "workflows.kruntimes.io/actor",
  action: "workflows.kruntimes.io/action",
  creator: "workflows.kruntimes.io/creator",
  managedBy: "app.kubernetes.io/managed-by",
  partOf: "app.kubernetes.io/part-of",
  name: "app.kubernetes.io/name",
  component: "app.kubernetes.io/component",
  instance: "app.kubernetes.io/instance",
} as const;

export const annotations = {
  /** The full name of the user who created a WorkflowAction. The label with the same key may be truncated. */
  creator: "workflows.kruntimes.io/creator",
  /** On a WorkflowRun, the full name of the user who created the most recently applied WorkflowAction. */
  actor: "workflows.kruntimes.io/actor",
  /** On a Runtime Pod: its logical capacity as JSON, e.g. `{"runs":2}`. */
  capacity: "kruntimes.io/capacity",
  /** On a Runtime Pod that takes no new work: since when (RFC 3339). */
  draining: "kruntimes.io/draining",
  /** On the Lease of a Runtime Pod: address and certificate of its agent, as JSON. */
  endpoint: "kruntimes.io/endpoint",
  /** On a Runtime: until then (RFC 3339) it has a Pod that reads its store and does nothing else. */
  readUntil: "kruntimes.io/read-until",
  /** On the ServiceAccount of a Runtime: the keys of the annotations that the controller set, separated by commas. */
  managedAnnotations: "kruntimes.io/managed-annotations",
  /** On a Runtime Pod: a hash of `spec.serviceAccount.annotations`. */
  serviceAccountHash: "kruntimes.io/service-account-hash",
  /** EKS gives the identity of a Pod to all its containers except those listed here (amazon-eks-pod-identity-webhook). */
  skipContainers: "eks.amazonaws.com/skip-containers",
  /** Kubernetes: of the Pods of a ReplicaSet those with the lowest cost go first. */
  deletionCost: "controller.kubernetes.io/pod-deletion-cost",
  /** Cluster autoscaler: whether a Pod may be moved by deleting it. */
  safeToEvict: "cluster-autoscaler.kubernetes.io/safe-to-evict",
} as const;

/** The Secret whose keys are `secrets.NAME`. Workflows get no other, and this one only from a Runtime that lists it. */
export const workflowSecrets = "workflow-secrets";

/** Kept on a bound PersistentWorkspace until the agent has removed its directory. */
export const workspaceFinalizer = "kruntimes.io/persistent-workspace-cleanup";

/** The only topology of run affinity: one Runtime Pod. */
export const runtimePodTopology = "kruntimes.io/runtime-pod";
