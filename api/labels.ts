/** Label keys, annotation keys and other fixed names, including Kubernetes' recommended labels. */

export const group = "kruntimes.io";
export const version = "v1alpha1";
export const apiVersion = `${group}/${version}`;

export const labels = {
  /** Runtime that a Pod, Run or workspace belongs to. */
  runtime: "kruntimes.io/runtime",
  /** On a pool's ReplicaSet and its Pods, the hash of the Pod template. */
  templateHash: "kruntimes.io/template-hash",
  /** Marks a Pod whose agent stores logs in the Runtime's artifact store and reads them back. */
  keepsLogs: "kruntimes.io/keeps-logs",
  /** The `spec.confinement` with which a shared Pod was created. Absent for `Disabled`. */
  confinement: "kruntimes.io/confinement",
  /**
   * Set to `Pod` on an isolated Pod that serves one Run with `isolation: Pod` or one workspace, and on its ReplicaSet.
   */
  isolation: "kruntimes.io/isolation",
  /** On a replica or a revision of a Function, the name of the Function. */
  function: "kruntimes.io/function",
  /** On a replica or a revision of a Function, the hash of its template. */
  functionRevision: "kruntimes.io/function-revision",
  /** On a Run that executes a chunk of a Batch, the name of the Batch. */
  batch: "kruntimes.io/batch",
  /** Set to `true` on a Runtime Pod that the Runtime's PodDisruptionBudget does not protect. */
  evictable: "kruntimes.io/evictable",
  workflow: "workflows.kruntimes.io/workflow",
  workflowRun: "workflows.kruntimes.io/workflow-run",
  workflowRunUID: "workflows.kruntimes.io/workflow-run-uid",
  job: "workflows.kruntimes.io/job",
  step: "workflows.kruntimes.io/step",
  attempt: "workflows.kruntimes.io/attempt",
  /** On a WorkflowRun that `on.schedule` started, the index that the schedule entry had at that time. */
  schedule: "workflows.kruntimes.io/schedule",
  /** On a WorkflowRun that `on.schedule` started, the `id` of its entry in the Workflow's `status.schedules`. */
  scheduleId: "workflows.kruntimes.io/schedule-id",
  /** On a WorkflowRun that a backfill started, the `id` of its entry in the Workflow's `status.schedules`. */
  backfill: "workflows.kruntimes.io/backfill",
  /** Set to `webhook` on a WorkflowRun that `on.webhook` started. */
  trigger: "workflows.kruntimes.io/trigger",
  /** Set to `true` on a WorkflowRun that has `spec.trial`, and on its children. */
  trial: "workflows.kruntimes.io/trial",
  /** On a Run that `krt workflow exec` created, the UID of the WorkflowRun. */
  exec: "workflows.kruntimes.io/exec",
  actor: "workflows.kruntimes.io/actor",
  action: "workflows.kruntimes.io/action",
  creator: "workflows.kruntimes.io/creator",
  /** Set to `true` on generated objects, which Velero would restore without their owners. */
  excludeFromBackup: "velero.io/exclude-from-backup",
  /** Set by Velero on every object that it restores. */
  restoreName: "velero.io/restore-name",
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
  /**
   * On a Run, Function, Batch or WorkflowRun, the user whose share of a Runtime it uses. Admission sets and protects
   * it.
   */
  submitter: "kruntimes.io/submitter",
  /**
   * On a WorkflowRun that `on.webhook` started, JSON with `authentication`, and the unverified `sender`, `event` and
   * `id`.
   */
  delivery: "workflows.kruntimes.io/delivery",
  /**
   * On a WorkflowRun that `on.webhook` started, the comma-separated inputs in which the sender's text could select
   * code.
   */
  untrustedInputs: "workflows.kruntimes.io/untrusted-inputs",
  /** On such a WorkflowRun, the comma-separated positions of the sender's multiline text, each as `INPUT:START:END`. */
  senderText: "workflows.kruntimes.io/sender-text",
  /** On a WorkflowRun, a JSON list of the paths that were passed to `krt workflow run -f`. Only hints use it. */
  submittedFiles: "workflows.kruntimes.io/submitted-files",
  /** On a WorkflowRun, a JSON list of the latest commands of `krt workflow exec`. */
  execs: "workflows.kruntimes.io/execs",
  /** On a WorkflowRun, a JSON list of the runs that have continued it. The list outlasts those runs. */
  continuedBy: "workflows.kruntimes.io/continued-by",
  /** On a WorkflowRun with `spec.reuse`, a hash of the plan that a user has confirmed in the console. */
  confirmedPlan: "workflows.kruntimes.io/confirmed-plan",
  /** On a Run that `krt workflow exec` created, the job or matrix instance whose workspace it uses. */
  execJob: "workflows.kruntimes.io/exec-job",
  /** In a Function's template, when krt or an SDK deployed its Git branch again. The change creates a revision. */
  deployedAt: "kruntimes.io/deployed-at",
  /** The manifest that `kubectl apply` last applied, as JSON. */
  lastApplied: "kubectl.kubernetes.io/last-applied-configuration",
  /** On a Batch, the local base directory of its input files, if the client inferred it from a list of paths. */
  inferredBaseDir: "kruntimes.io/inferred-base-dir",
  /** On an object that a client created with an idempotency key, a hash of the request. */
  requestDigest: "kruntimes.io/request-digest",
  /** On a Run, the group that it belongs to within its submitter's share. Only the controller may set it. */
  shareGroup: "kruntimes.io/share-group",
  /** Set to `true` on a Run whose termination its WorkflowRun has requested. Any other request prevents a `retry`. */
  cancelledByOwner: "workflows.kruntimes.io/cancelled-by-owner",
  /** On a child of a WorkflowRun, the concurrency groups in which it executes, as a JSON list. */
  concurrencyGroups: "workflows.kruntimes.io/concurrency-groups",
  /**
   * On a Run in a group, how many Runs came before it in its sequence. The group's most advanced Run is scheduled
   * first.
   */
  sequence: "kruntimes.io/sequence",
  /** On a Run in a group, the time that replaces its creation time in the group's queue. */
  queueTime: "kruntimes.io/queue-time",
  /**
   * On a Run in a group, for how many seconds after its end its capacity stays booked for the next Run in its
   * workspace. A Run without a workspace uses `0` to respect the handoffs of other Runs.
   */
  handoffSeconds: "kruntimes.io/handoff-seconds",
  /** On a Runtime Pod, its logical capacity as JSON, e.g. `{"runs":2}`. */
  capacity: "kruntimes.io/capacity",
  /** On a shared Pod that is larger than its Runtime's template, the requests of its Runs as JSON. */
  size: "kruntimes.io/size",
  /** On a Runtime Pod, a number that increases whenever the agent supports new fields of a Run. */
  agentVersion: "kruntimes.io/agent-version",
  /** On a Runtime Pod: the `terminationGracePeriod` with which the Pod was created. */
  gracePeriod: "kruntimes.io/termination-grace-period",
  /** Set to `true` on a Runtime Pod whose agent keeps the logs and artifacts of archived runs. */
  archiveAware: "kruntimes.io/archive-aware",
  /**
   * On a WorkflowRun that the controller has recreated, the UID of the archived run. Only `status.restoredFrom` is
   * proof of that.
   */
  restoredFrom: "kruntimes.io/restored-from",
  /** On a WorkflowRun that its schedule entry replaces, `UID/ATTEMPT/TIME`. It stops that attempt. */
  replaced: "kruntimes.io/replaced",
  /** On a WorkflowRun, the time (RFC 3339) before which no TTL or retention deletes it. */
  keepUntil: "kruntimes.io/keep-until",
  /** On a Run or a top-level WorkflowRun, the time (RFC 3339) up to which a user has deleted its artifacts. */
  artifactsDeleted: "kruntimes.io/artifacts-deleted",
  /** On a step's Run, a job's Batch or a called run, the attempt of the top-level WorkflowRun that created it. */
  runAttempt: "kruntimes.io/run-attempt",
  /** On the Batch of a job, the retention of its files in seconds. */
  retentionSeconds: "kruntimes.io/retention-seconds",
  /** Set to `true` on a session that was paused because the local cluster stopped. The next start resumes it. */
  resumeOnStart: "kruntimes.io/resume-on-start",
  /** On a Runtime Pod, the time at which it stopped accepting new work (RFC 3339). */
  draining: "kruntimes.io/draining",
  /** Set to `true` on a Runtime Pod that is draining only because its node is cordoned. */
  cordoned: "kruntimes.io/cordoned",
  /** On a Runtime Pod that was already draining, the time at which its node was cordoned (RFC 3339). */
  cordonedAt: "kruntimes.io/cordoned-at",
  /** On a Runtime Pod, "true" if its Runtime saves workspaces, or did so when the Runtime was deleted. */
  savesWorkspaces: "kruntimes.io/saves-workspaces",
  /** On a PersistentWorkspace, the result of the agent's latest save or restore, as JSON. */
  transferReport: "kruntimes.io/transfer-report",
  /**
   * On a PersistentWorkspace with a TTL, how full its Pod's disk must be before it is deleted early: `HalfFull` or
   * `NearlyFull`.
   */
  evictWhen: "kruntimes.io/evict-when",
  /** On the Lease of a Runtime Pod, whether its disk is nearly full and which workspaces to delete, as JSON. */
  diskReport: "kruntimes.io/disk-report",
  /** Set to `true` on a Runtime Pod whose disk is nearly full. */
  diskPressure: "kruntimes.io/disk-pressure",
  /** On a Runtime Pod, the free and total bytes for restores and downloads, as `FREE/TOTAL`. */
  diskSpace: "kruntimes.io/disk-space",
  /**
   * Set to `true` on the workspace of a job that had to stay on a cordoned node, because no other Pod could take it.
   * Also set on the Run of a session that is going to move when its cordoned node is drained.
   */
  saveExpected: "kruntimes.io/save-expected",
  /** On the ReplicaSet of an isolated Pod, the UID of the only workspace that can use the Pod. */
  reservedFor: "kruntimes.io/reserved-for",
  /** On the Lease of a Runtime Pod, the address and certificate of its agent, as JSON. */
  endpoint: "kruntimes.io/endpoint",
  /** On the Lease of a Runtime Pod, the confinement that is in force, as JSON. */
  confinementReport: "kruntimes.io/confinement-report",
  /** Set to `true` on the Run of a step that shares its Pod. If the Run is confined, it cannot use files in /tmp. */
  denyTmp: "kruntimes.io/deny-tmp",
  /** Set to `true` on a workspace whose saves include `$TMPDIR`. Runs that started before 0.7.0 never save it. */
  saveTmp: "kruntimes.io/save-tmp",
  /** On a Runtime, the time (RFC 3339) until which it keeps a Pod that only reads its artifact store. */
  readUntil: "kruntimes.io/read-until",
  /** On a Runtime, any value. When it changes, new runs install their dependencies again. */
  installationsRefreshed: "kruntimes.io/installations-refreshed",
  /** On a Runtime, any value. When it changes, all earlier installations of dependencies are abandoned and deleted. */
  installationsPurged: "kruntimes.io/installations-purged",
  /** On a ReplicaSet that exceeds a quota, the time at which the controller last made it try again (RFC 3339). */
  retriedAt: "kruntimes.io/retried-at",
  /** On a Runtime's ServiceAccount, the comma-separated keys of the annotations that the controller set. */
  managedAnnotations: "kruntimes.io/managed-annotations",
  /** On a Runtime Pod, a hash of `spec.serviceAccount.annotations`. */
  serviceAccountHash: "kruntimes.io/service-account-hash",
  /** The comma-separated ports on which Istio's sidecar does not intercept incoming traffic. */
  istioExcludedPorts: "traffic.sidecar.istio.io/excludeInboundPorts",
  /**
   * EKS gives the identity of a Pod to all its containers except those listed here (amazon-eks-pod-identity-webhook).
   */
  skipContainers: "eks.amazonaws.com/skip-containers",
  /** When a ReplicaSet scales down, Kubernetes deletes the Pods with the lowest cost first. */
  deletionCost: "controller.kubernetes.io/pod-deletion-cost",
  /** Specifies whether the cluster autoscaler may evict a Pod in order to move it. */
  safeToEvict: "cluster-autoscaler.kubernetes.io/safe-to-evict",
  /** Prevents Karpenter from evicting a Pod in order to move it. */
  doNotDisrupt: "karpenter.sh/do-not-disrupt",
} as const;

/**
 * The Secret whose keys are available as `secrets.NAME`. It is the only Secret that workflows can use, and the Runtime
 * must list it.
 */
export const workflowSecrets = "workflow-secrets";

/** Kept on a bound PersistentWorkspace until the agent has removed its directory. */
export const workspaceFinalizer = "kruntimes.io/persistent-workspace-cleanup";

/** Kept on a deleted Function until its replicas have finished their calls. */
export const functionFinalizer = "kruntimes.io/drain-replicas";

/** The topology of Run affinity that covers all Pods of a Runtime on one node. Only preferred terms support it. */
export const nodeTopology = "kubernetes.io/hostname";

/** The topology of Run affinity that covers a single Runtime Pod. */
export const runtimePodTopology = "kruntimes.io/runtime-pod";
