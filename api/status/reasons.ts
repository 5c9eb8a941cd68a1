/**
 * Every `reason` that a kruntimes object can report, with its meaning and advice. This is the source for status
 * messages, `krt explain REASON` and the reference in docs/.
 */
export interface ReasonInfo {
  /** An explanation of what happened. */
  readonly meaning: string;
  /** What the user can do about it. */
  readonly advice: string;
}

const failures = {
  Timeout: ["The attempt exceeded its timeout.", "Increase the timeout, or make the program faster."],
  SourceFailed: [
    "The source of a Run or a Workflow could not be fetched or written to disk.",
    "The message contains the error. For Git, check repoURL and commitSHA, and that the repository is reachable. For a folder, deploy it again.",
  ],
  ArtifactInputFailed: [
    "An artifact input could not be downloaded into the working directory.",
    "See the status message for the input and the cause. Possible causes are an existing file at the path, a wrong digest, an unsafe archive and a deleted artifact.",
  ],
  StartFailed: [
    "The program could not be started.",
    "Check that the interpreter or command exists in the Runtime's image.",
  ],
  InstallFailed: [
    "The dependencies could not be installed.",
    "The message names the cause, and the Run's log has the installer's whole output. If a package was not found, check its name and version, that the Runtime's image has pip or npm, and that the Pod can reach the package index.",
  ],
  ExitNonZero: ["The program exited with a non-zero exit code.", "Read the Run's logs."],
  OutOfMemory: [
    "The Runtime's container ran out of memory, and this Run was using the most memory.",
    "Reduce the program's memory use, increase the memory limit in the Runtime's template, or lower the Runtime's capacity.",
  ],
  PodOutOfMemory: [
    "The Pod ran out of memory, and the kernel killed all of its Runs.",
    "Look for a Run that failed with OutOfMemory. Increase the memory limit in the Runtime's template, or lower the Runtime's capacity.",
  ],
  MemoryLimitExceeded: [
    "The Run's processes used more memory than its limit allows.",
    "Reduce the program's memory use, or increase resources.limits.memory of the Run or job. The default is in the Runtime's defaultLimits.",
  ],
  DiskLimitExceeded: [
    "The Run's files, including its workspace, used more disk space than its limit allows.",
    "Write less data, or increase resources.limits.disk of the Run or job. The default is in the Runtime's defaultLimits.",
  ],
  ProcessLimitExceeded: [
    "The Run had more processes and threads than its limit allows.",
    "Reduce the program's parallelism, or increase resources.limits.processes of the Run or job. The default is in the Runtime's defaultLimits.",
  ],
  DiskPressure: [
    "The Pod's storage was nearly full, and this Run was filling it. The Run was stopped to protect the other Runs in the Pod.",
    "Write less data, delete unused workspaces, or increase the size of the storage that the message names.",
  ],
  AttemptLost: [
    "The executor, which starts programs in the Pod, restarted during the attempt.",
    "Set retryPolicy on a Run, or retry on a job. To find out why the executor restarted, check the last state of the Pod's runtime container.",
  ],
  PodDeleted: [
    "The Pod that was executing the Run was deleted.",
    "To continue on another Pod, set retryPolicy on a Run, or retry on a job.",
  ],
  PodEvicted: [
    "The Pod that was executing the Run was evicted.",
    "The message gives the cause. If a volume or the ephemeral storage exceeded its limit, increase that limit or set defaultLimits.disk in the Runtime. Otherwise, set retryPolicy on a Run, or retry on a job.",
  ],
  NodeLost: [
    "The kruntimes agent in the Run's Pod has been unresponsive for too long.",
    "Check the Pod's node. Set retryPolicy on a Run, or retry on a job.",
  ],
  OutputsInvalid: [
    "The outputs or a step's exported variables are malformed, a line break in a value would add an entry to them, or an output contains the value of a Secret. For a Batch's item, this includes standard output that is not UTF-8 or contains a Secret.",
    "Fix the line or output that is mentioned in the status message. Write KEY=VALUE lines in UTF-8, and use KEY<<DELIMITER for a value with several lines.",
  ],
  OutputsTooLarge: [
    "The outputs, or the standard output or return value of a Batch's item, exceed a size limit.",
    "Write at most 64 outputs, with up to 128 bytes per key, 8 KiB per value and 64 KiB in total. An item can print or return 256 KiB. Use an artifact for larger data.",
  ],
  ArtifactInvalid: [
    "A file in KRUNTIME_ARTIFACTS_DIR cannot be stored as an artifact, or a GitHub workflow has already uploaded an artifact with its name.",
    "Check that the Runtime has an artifactStore, that the artifacts contain no special files or links to the outside, and that they are within the size limits. In a GitHub workflow, give each upload a different name.",
  ],
  ArtifactStoreUnavailable: ["The artifact store did not respond in time.", "Check the store's volume or bucket."],
  SecretNotAvailable: [
    "A Secret, ConfigMap or ServiceAccount token that the Run needs is not available.",
    "Add the Secret or ConfigMap to spec.secrets or spec.configMaps of the Runtime, and check that it has the required keys. For a token, check spec.identity of the Runtime and the permission of its agent.",
  ],
  WorkspaceLost: [
    "The Pod that held the workspace no longer exists, so any files that were not saved are lost.",
    "Restore the workspace if it was saved, or create a new one. In a workflow, retry the job.",
  ],
  InvalidResources: [
    "The Run's resource requests can never be satisfied.",
    "Request only resources that the Runtime lists in capacity.resources, in whole numbers.",
  ],
  Cancelled: [
    "The Run or Batch was cancelled.",
    "If this was not intended, create a new Run. For a Batch, use `krt batch retry`.",
  ],
  RuntimeDeleted: ["The Run's Runtime was deleted.", "Recreate the Runtime, and then create a new Run."],
} as const;

const waiting = {
  RuntimeNotFound: ["The specified Runtime does not exist.", "Create the Runtime, or correct spec.runtime or runs-on."],
  NoReadyPods: ["The Runtime has no ready Pods.", "Check the Runtime's Pods and conditions."],
  InsufficientCapacity: [
    "All of the Runtime's Pods are full, or too small for the request.",
    "Wait for other Runs to finish, or increase the Runtime's spec.replicas, autoscaling.maxReplicas or capacity.resources. If the request can never fit, lower resources.requests.",
  ],
  Unschedulable: [
    "The Run needs a new Pod, but no node has capacity for that Pod, or the Pod exceeds a ResourceQuota.",
    "Read Kubernetes' explanation in the message. Wait for other work to finish, add nodes, increase the quota, or lower resources.requests.",
  ],
  WorkspaceNotFound: ["The specified workspace does not exist.", "Create the PersistentWorkspace."],
  WorkspaceNotBound: ["The workspace is not bound to a Pod yet.", "Wait until the Runtime has a ready Pod."],
  WorkspaceReleased: ["The workspace is being deleted.", "Create a new workspace."],
  WorkspaceRuntimeMismatch: [
    "The workspace belongs to a different Runtime.",
    "Use the workspace's Runtime, or use a different workspace.",
  ],
  WorkspacePodMismatch: [
    "The Pod that the workspace is bound to was replaced.",
    "Create a new workspace. The current workspace will become Lost.",
  ],
  WorkspaceInTransfer: [
    "The workspace is being saved or restored, or has been saved because its Pod is about to be removed.",
    "A job continues automatically. For other Runs, check the conditions of the workspace.",
  ],
  WorkspacePodNotReady: ["The workspace's Pod is not ready.", "Wait until the Pod is ready again."],
  AffinityNotSatisfied: [
    "No Pod satisfies the Run's required affinity rules.",
    "Check the selectors in spec.affinity.",
  ],
  BackingOff: [
    "The Run is waiting for its backoff delay before the next attempt.",
    "Wait until the time in status.nextAttemptTime.",
  ],
} as const;

const runProgress = {
  Completed: ["The program exited with code 0.", "No action is needed."],
  InstallingDependencies: [
    "The Pod is installing the project's dependencies. The timeout of the Run or step starts afterwards.",
    "Later runs on the same Pod reuse the installation.",
  ],
  TakenBack: [
    "The assigned Pod did not accept the Run in time, so the Run will be scheduled again.",
    "Check the logs of the Pod's runtimed container.",
  ],
  HandedBack: ["The Pod could not accept the Run, so the Run is rescheduled.", "No action is needed."],
  Moving: [
    "The session's Pod is being deleted. The session continues on another Pod with its files, but without its processes.",
    "Start your background processes again.",
  ],
  Serving: ["The session or function is accepting requests.", "No action is needed."],
  Finalizing: [
    "The session or function rejects new requests, and ends when its current requests finish.",
    "No action is needed.",
  ],
  PauseFailed: [
    "The session's files could not be saved, so the session is still open on its Pod and has all of its files.",
    "Fix the problem that the message describes, and pause the session again.",
  ],
  ResumeFailed: [
    "The session could not be started again, so it is still paused and its saved files are kept.",
    "Fix the problem that the message describes, and resume the session again.",
  ],
} as const;

const workspace = {
  Bound: ["The workspace is bound to a ready Pod.", "No action is needed."],
  WaitingForFirstRun: [
    "The workspace gets its Pod when a Pod has free capacity for its first Run.",
    "Create a Run in the workspace, or check why its Run is waiting.",
  ],
  NoReadyRuntimePods: [
    "The Runtime has no ready Pod to bind the workspace to.",
    "Check the Runtime's Pods and conditions.",
  ],
  BoundPodDeleted: [
    "The bound Pod no longer exists.",
    "If the workspace is saved, restore it with krt workspace restore. Otherwise, create a new workspace.",
  ],
  BoundPodReplaced: [
    "The bound Pod was replaced by another Pod with the same name, or an isolated Run took it first.",
    "If the workspace is saved, restore it with krt workspace restore. Otherwise, create a new workspace.",
  ],
  BoundPodDeleting: [
    "The bound Pod is being deleted.",
    "If the workspace is saved, restore it with krt workspace restore. Otherwise, create a new workspace.",
  ],
  PodStartFailed: [
    "The isolated Pod of a job could not start, for example because an image is not allowed or a service exited.",
    "See the status message. Check the job's container and services, and the Runtime's isolatedPods.allowedImages.",
  ],
  BoundPodFailed: ["The bound Pod has failed or terminated.", "Create a new workspace."],
  Saving: ["The workspace is saved as soon as its running Runs have finished.", "No action is needed."],
  Saved: ["The workspace's files are in the artifact store.", "To use them, run krt workspace restore OLD NEW."],
  SaveFailed: [
    "The workspace could not be saved.",
    "Fix the problem in the message. The save is retried while the Pod exists.",
  ],
  Restoring: [
    "The saved files are being copied into the workspace.",
    "If the message reports an error, fix its cause.",
  ],
  Restored: ["The saved files are in the workspace.", "No action is needed."],
  RestoreFailed: [
    "The saved files could not be restored, so the workspace cannot be used.",
    "Fix the problem in the message, and restore the files as another workspace.",
  ],
  PodReady: ["The bound Pod is ready.", "No action is needed."],
  PodNotReady: [
    "The bound Pod is not ready, but the workspace's files still exist.",
    "Wait until the Pod is ready again.",
  ],
  ServiceCrashing: [
    "A service in the workspace's isolated Pod has exited at least twice, and is not ready.",
    "See the message, which contains the exit code and usually the end of the service's log.",
  ],
  ActiveRuns: ["Unfinished Runs refer to the workspace.", "No action is needed."],
  Unused: ["No unfinished Run refers to the workspace.", "No action is needed."],
  TTLExpired: ["The workspace was unused for its TTL and is being deleted.", "Create a new workspace."],
  WorkspaceEvicted: [
    "The workspace of a finished job is being deleted before its TTL, because other work needs the disk space, or autoscaling is removing its Pod.",
    "To keep files, store them as artifacts. To keep workspaces longer, increase the Runtime's workspace volume or autoscaling.idleTimeout.",
  ],
  DeletionRequested: ["The workspace is being deleted.", "Create a new workspace."],
} as const;

const workflow = {
  JobFailed: ["A job failed.", "To see the errors, run krt workflow get NAME."],
  StepFailed: ["A step of the job failed.", "To see the errors, run krt workflow get NAME."],
  Stopped: ["The run was stopped.", "If this was not intended, run krt workflow retry NAME."],
  Terminated: ["The run was terminated.", "If this was not intended, run krt workflow retry NAME."],
  Suspended: [
    "The run is suspended. Running steps continue, but nothing new starts.",
    "Resume the run with krt workflow resume NAME, and add --keep-gates if its waiting gates must not open.",
  ],
  Resumed: ["The run is no longer suspended.", "No action is needed."],
  WaitsForResume: [
    "A gate (approval step) is waiting to be resumed.",
    "Resume the gate with krt workflow resume or with a WorkflowAction.",
  ],
  ApprovalTimedOut: ["Nobody approved the gate before its deadline.", "Retry the run to ask for approval again."],
  SubmitterUnknown: [
    "The gate excludes the users who submitted the run or changed its inputs, but one of them was not recorded.",
    "Check the webhook with krt doctor, and then start a new run.",
  ],
  GateStopped: ["The gate (approval step) was rejected or stopped.", "See the status message for the cause."],
  TimedOut: [
    "The run exceeded spec.timeout.",
    "Increase spec.timeout of the WorkflowRun or its Workflow, or make the jobs faster.",
  ],
  InvalidWorkflow: [
    "The workflow definition is invalid.",
    "Correct the field that is mentioned in the status message.",
  ],
  WorkflowNotFound: ["No workflow with the specified name and UID exists.", "Check the name and the namespace."],
  CannotReuse: [
    "The run could not adopt the results of the run in `spec.reuse`, so it started none of your jobs.",
    "The message says why. Preview the plan with `krt workflow run --reuse RUN --dry-run`, or start a run without `--reuse`.",
  ],
  ArtifactMissing: [
    "An artifact that a job needs does not exist.",
    "Write the artifact to KRUNTIME_ARTIFACTS_DIR in the job that produces it. The message lists the available artifacts.",
  ],
  ArtifactExpired: [
    "A Retry or a Skip needs an artifact that has expired, or that a user has deleted.",
    "Run the command in the message, which also repeats the job that produces the artifact.",
  ],
  ArtifactAmbiguous: [
    "Two matrix instances produced artifacts with the same name, or one step selects more artifacts than it can download.",
    "To download from every instance, use `jobs.JOB.instances.*.artifacts.NAME`. To reduce the number of artifacts, store several files as one directory.",
  ],
  ArtifactStoreMismatch: [
    "The job that produces an artifact and the job that uses it do not share an artifact store, or the job's Runtime cannot read the Workflow's source.",
    "Give the Runtimes the same artifactStore. If the job does not need the source, set `source: none` on it.",
  ],
  EnvironmentNotAllowed: [
    "A job of a GitHub workflow has an `environment` that you have not allowed, so the job did not start.",
    "To run the job without an approval, add `--allow-environment NAME` when you run or import the workflow file.",
  ],
  ExpressionFailed: [
    "An expression could not be evaluated.",
    "See the status message for the expression and the missing property.",
  ],
  ConditionNotMet: [
    "The job or step was skipped because its `if` condition was false.",
    "If it should have run, correct the condition.",
  ],
  MatrixEmpty: [
    "The job succeeded without running, because its matrix has no combinations and `strategy.allow-empty` is true.",
    "If you expected instances, check the value from which the matrix is computed.",
  ],
  LeftOut: [
    "A job was skipped because `--job` did not select it. A job of a GitHub workflow is also skipped if `--matrix` did not select it, or if no machine matches its `runs-on` labels. The jobs `source` and `compare-source` are skipped if they have nothing to do.",
    "To run a GitHub job on this machine anyway, add `--platform LABEL=this-machine`.",
  ],
  SkippedByUser: [
    "The job did not succeed, and a user skipped it, so the run continued without it.",
    "To run the job after all, use krt workflow retry NAME --job JOB.",
  ],
  InstanceFailed: [
    "Another matrix instance failed, so fail-fast cancelled this instance.",
    "Check the instance that failed. To let the other instances continue, set fail-fast: false.",
  ],
  WaitsForGroup: [
    "Another run or job in the same concurrency group is in progress.",
    "Wait, or stop the run that is mentioned in the status message. A group has one slot unless you set concurrency.limit, which applies only to new runs.",
  ],
  Superseded: [
    "A newer run or job in the same concurrency group replaced this one.",
    "Check the newer run, which is mentioned in the status message.",
  ],
  ConcurrencyDeadlock: [
    "The job would wait forever for a concurrency group, because the holder of that group is waiting for the job.",
    "Nest the groups in the status message in the same order in all workflows, and do not nest a group in itself.",
  ],
  StatusTooLarge: [
    "The job does not fit within the size limit of the WorkflowRun's status.",
    "Use fewer steps and matrix instances, or move some jobs to a separate Workflow.",
  ],
  NeedsNotSucceeded: ["A job that this job depends on did not succeed.", "Check the job that failed first."],
  ChildDeleted: [
    "A Run or WorkflowRun that the workflow created was deleted before it finished.",
    "Start the run again.",
  ],
  NameCollision: [
    "An object cannot be created, because an unrelated object already has the same name.",
    "Delete or rename the object that is mentioned in the status message.",
  ],
  ChildRefused: [
    "The workflow could not create an object, because the API server rejected it or its Runtime no longer supports it.",
    "See the status message for the cause.",
  ],
  RunCompleted: ["All jobs completed successfully.", "No action is needed."],
  Failed: ["The object failed without a more specific reason.", "See the status message for the cause."],
  InProgress: ["The object has not finished or become ready yet.", "No action is needed."],
  RequestTooLarge: [
    "A job requests more than any Pod of its Runtime can offer.",
    "Lower resources.requests in a new run, or raise the setting of the Runtime that the message names.",
  ],
  ReplacingWorkspace: [
    "The job's Pod is not ready, and no step has started there. The job gets a new workspace on another Pod.",
    "No action is needed.",
  ],
  WorkspaceCapacity: ["A job is waiting for its workspace to become available.", "Check the Runtime's Pods."],
  WorkspaceAvailable: ["The workspaces of all running jobs are available.", "No action is needed."],
} as const;

const action = {
  ActionApplied: ["The WorkflowRun is in the requested state.", "No action is needed."],
  WorkflowCompleted: [
    "The run has already finished.",
    "Rerun the failed jobs with krt workflow retry NAME, or start a new run with krt workflow run.",
  ],
  ArchiveUnavailable: [
    "The controller cannot reach the archive's database, and keeps trying.",
    "Run krt doctor, and check the database and the controller's log.",
  ],
  WorkflowNotCompleted: [
    "The run has not finished yet.",
    "Wait for it to finish, or stop it with krt workflow stop NAME.",
  ],
  NothingToResume: [
    "The run is not suspended, and no selected gate is waiting. A gate that asks again has a new startTime.",
    "Review the current requests with krt workflow get NAME, because a gate that asks again needs a new command. If the run has not reached the gate yet, try again later.",
  ],
  ApprovalDenied: [
    "The gate does not accept this approval.",
    "See the status message for the cause, and ask one of the gate's approvers.",
  ],
  NothingToStop: ["No active gate matches the selector.", "Correct the selector, or omit it."],
  NothingToRetry: [
    "There are no jobs to retry.",
    "To repeat all steps of a job that succeeded, use krt workflow retry NAME --job JOB.",
  ],
  NothingToSkip: [
    "The Skip action selects no failed or cancelled job of a top-level run.",
    "List the jobs with krt workflow get NAME, and select a failed job with --job.",
  ],
  CannotSkipJob: [
    "A selected job fetches the source, has a gate that a Skip action must not pass, or depends on a job that is also selected or must run again. Nothing was changed.",
    "To run the job again instead, use krt workflow retry NAME.",
  ],
  CannotContinueJob: [
    "A Retry with fromFailedStep includes a job that cannot continue from its failed step. Nothing was changed.",
    "To repeat all steps of the failed jobs, use krt workflow retry NAME.",
  ],
  WorkflowContinued: [
    "A later run has continued the run, so a Retry or a Skip could repeat work with the old code. Nothing was changed.",
    "Work with the later run instead. To use this run anyway, add --ignore-continuation.",
  ],
  CleanupHasRun: [
    "A Retry or a Skip would keep work that a cleanup job without undoes may have reversed. Nothing was changed.",
    "To repeat that work too, use krt workflow retry NAME --all-jobs. If the cleanup has reversed nothing, add --ignore-cleanup. For later runs, list the jobs that it reverses in its undoes, or set undoes: [] if there are none.",
  ],
  InvalidNodeFieldSelector: [
    "The selector is malformed or uses an unknown field.",
    "Use the fields name, job, step, displayName, phase, type or startTime, with the operator = or !=.",
  ],
  InvalidOutputParameters: [
    "The supplied outputs are not valid for the gate or the skipped job.",
    "Supply the outputs with krt workflow resume NAME --gate ID --set-output OUTPUT=VALUE.",
  ],
  InvalidInputs: [
    "The WorkflowRun cannot continue with the supplied inputs.",
    "See the status message for the invalid input and its allowed values.",
  ],
  UnsupportedAction: [
    "The controller does not support the requested action.",
    "Use Suspend, Resume, Stop, Terminate, Retry or Skip.",
  ],
} as const;

const pool = {
  MinimumReplicasAvailable: ["All of the Runtime's Pods are ready.", "No action is needed."],
  MinimumReplicasUnavailable: ["Some of the Runtime's Pods are not ready.", "Check the Runtime's Pods."],
  RolloutComplete: ["All Pods use the current template.", "No action is needed."],
  RolloutInProgress: [
    "Pods are being replaced.",
    "Wait for the rollout to finish, or check the Pods that are not ready.",
  ],
  ScalingUp: ["The Runtime is adding Pods.", "No action is needed. Waiting Runs start when the new Pods are ready."],
  ScalingDown: ["The Runtime is removing Pods.", "No action is needed. A busy Pod first gets time to finish its work."],
  Healthy: ["The Runtime is healthy.", "No action is needed."],
  TemplateRefused: ["The Pod template was rejected.", "Correct the field that is mentioned in the status message."],
  ObjectRefused: [
    "The API server rejected an object that the Runtime's Pods depend on.",
    "Read the API server's response in the message. Check the controller's permissions and the namespace's policies.",
  ],
  DisruptionBudgetRejected: [
    "The Runtime's PodDisruptionBudget could not be written. The Runtime works, but a node drain may evict busy Pods.",
    "Allow the budget in the cluster's policy, or set spec.disruptionBudget.enabled to false.",
  ],
  RolloutBlocked: [
    "The cluster or a quota has no capacity for a new Pod, and no old Pod can be removed.",
    "Add capacity, or follow the advice in the status message.",
  ],
  PodsFailing: ["The Runtime's Pods cannot start.", "See the status message for the state of the Pods."],
  Confined: ["Runs that share a Pod cannot use each other's files or signal each other.", "No action is needed."],
  PartlyConfined: [
    "Runs that share a Pod cannot read or delete each other's files, but the kernel is too old to block signals.",
    "For full confinement, use nodes that have Linux 6.12 or later.",
  ],
  ConfinementPending: ["The Runtime's Pods do not confine Runs yet.", "Wait for new Pods to start."],
  LandlockUnavailable: [
    "A Pod cannot confine Runs, because it cannot use Landlock.",
    "Use nodes that have Linux 5.19 or later with Landlock enabled, or change spec.confinement.",
  ],
} as const;

const rollout = {
  RollingOut: ["Replicas of the Function's latest revision are starting.", "Wait for the rollout to finish."],
  Deployed: ["The Function's latest revision has replaced all older revisions.", "No action is needed."],
  RevisionFailed: [
    "The Function's latest revision failed to load. The last deployed revision, if any, keeps serving.",
    "Read the cause in the status message, and deploy a corrected version. If an earlier revision was deployed, krt function rollback restores it.",
  ],
  ReplicasStarting: ["The Function has fewer ready replicas than it needs.", "Wait until the replicas have loaded."],
  ReplicasFailing: [
    "Replicas of the Function are failing. The delay before the next replica doubles each time, up to five minutes.",
    "Read the cause in the message, and the log of the Run that it names.",
  ],
  ReplicasUnschedulable: [
    "A replica of the Function is waiting for a Pod.",
    "Read the cause in the message. If the Runtime is full, add Pods or capacity.",
  ],
  ReplicaRejected: [
    "The controller could not create a replica of the Function.",
    "Read the API server's response in the message. Check the namespace's quotas and policies, and the Secrets that the Runtime lists.",
  ],
  ScaledToZero: [
    "The Function has no replicas, because it is idle or spec.replicas is 0.",
    "With autoscaling, the next call starts a replica. Otherwise, add replicas with krt function scale, or increase spec.replicas.",
  ],
  NoFailures: ["No replica of the Function is failing or waiting for a Pod.", "No action is needed."],
  DrainingReplicas: ["The Function is being deleted.", "Wait until its replicas have finished their calls."],
} as const;

const batch = {
  BatchEmpty: [
    "The Batch succeeded without running its program, because it has no items.",
    "If you expected items, check the input or the job from which the list comes.",
  ],
  CompletionsReached: ["All items of the Batch succeeded.", "No action is needed."],
  FailedIndexes: [
    "All items of the Batch have run, and some of them failed.",
    "Read the errors with krt batch results NAME --failed. To run the failed items again, use krt batch retry NAME.",
  ],
  MaxFailedIndexesExceeded: [
    "The Batch stopped early, because more items failed than maxFailedIndexes allows.",
    "Read the errors with krt batch results NAME --failed. To continue, use krt batch retry NAME.",
  ],
  ChunkFailed: [
    "The Batch stopped, because its program could not be started, or its Pods were lost more often than backoffLimit allows.",
    "Read the cause in the status message. To continue, use krt batch retry NAME.",
  ],
  HandlerFailed: [
    "The handler threw an error for this item of a Batch.",
    "Read the error with krt batch results NAME --failed.",
  ],
  WorkerFailed: [
    "The process that ran this item of a Batch crashed or exited.",
    "Read the item's output with krt batch results NAME --failed.",
  ],
  InvalidItem: [
    "This item of a Batch is not valid JSON, or contains a NUL byte and therefore cannot be an argument.",
    "Correct the item, and run it in a new Batch.",
  ],
  BatchSuspended: ["The Batch starts no more items, because spec.suspend is true.", "Use krt batch resume NAME."],
  ResultsStored: ["The results of the Batch are kept in the Runtime's artifact store.", "No action is needed."],
  ResultStoreChanged: [
    "The Runtime's artifact store was changed or removed after the Batch had started, so the results are in the previous store.",
    "Restore spec.artifactStore in the Runtime and use krt batch retry NAME, or create a new Batch.",
  ],
  NoResultStore: [
    "The Batch reports which items succeeded and failed, but does not keep their output.",
    "To keep the results, set spec.artifactStore in the Runtime.",
  ],
} as const;

const template = {
  Valid: ["The Workflow or Action is valid.", "No action is needed."],
  Invalid: ["The Workflow or Action is invalid.", "Correct the field that is mentioned in the status message."],
} as const;

/** The reasons that appear only in Events. */
const event = {
  JobMoved: [
    "A job has saved its files and released its Pod, or continues with those files on a new Pod.",
    "No action is needed.",
  ],
  PodLost: ["The Run's Pod was lost before the Run started, so the Run is rescheduled.", "No action is needed."],
  FailedCreate: [
    "The controller could not store a revision of the Function.",
    "See the Event's message for the cause.",
  ],
  MissedSchedule: [
    "A scheduled time started no run, for example because the previous run was still active or the controller was down.",
    "To process the missed times, run `krt workflow backfill`.",
  ],
  JobDetailsLost: [
    "A ControllerRevision that stores the jobs of a large WorkflowRun was deleted or replaced, so the run cannot continue.",
    "Delete the run with krt delete workflowrun/NAME, and start a new run.",
  ],
  ReusedRunUnavailable: [
    "The controller could not read the run in `spec.reuse`, so the new run waits.",
    "If the Event repeats, check the archive's database with krt doctor, and read the controller's log.",
  ],
  NotArchived: [
    "The WorkflowRun was deleted before the archive could store it.",
    "Check the archive's database with krt doctor, so that later runs are archived.",
  ],
  PartlyArchived: [
    "Parts of the WorkflowRun were deleted before it was archived.",
    "See the Event's message for the missing parts, and do not delete the Runs of a WorkflowRun separately.",
  ],
  WorkflowActionApplied: ["A WorkflowAction was applied to the WorkflowRun.", "No action is needed."],
  WorkflowActionSucceeded: ["The WorkflowAction succeeded.", "No action is needed."],
  WorkflowActionFailed: ["The WorkflowAction was rejected.", "Look up the reason at the start of the Event's message."],
  CertificateExpiring: [
    "The certificate of a kruntimes component has expired or expires soon.",
    "Replace the certificate's Secret, as the Event's message describes.",
  ],
} as const;

/** The reasons that only the Pods of a local cluster have. */
const localPod = {
  ClaimNotFound: ["The Pod mounts a PersistentVolumeClaim that does not exist.", "Create the PersistentVolumeClaim."],
  UnsupportedVolume: [
    "The local cluster cannot provide one of the Pod's volumes.",
    "See the Pod's status message for an alternative, or use a Kubernetes cluster.",
  ],
  UnsupportedContainer: [
    "The Pod has an additional container, and the local cluster cannot run images.",
    "Remove the container, or use a Kubernetes cluster.",
  ],
  UnsupportedVariable: [
    "An environment variable of the Pod has a source that the local cluster does not support.",
    "Use value or fieldRef, or use a Kubernetes cluster.",
  ],
} as const;

const groups = [
  failures,
  waiting,
  runProgress,
  rollout,
  batch,
  workspace,
  workflow,
  action,
  pool,
  template,
  event,
  localPod,
];

export type RunFailureReason = keyof typeof failures;
export type WaitingReason = keyof typeof waiting | "WorkspaceLost";
export type Reason =
  | keyof typeof failures
  | keyof typeof waiting
  | keyof typeof runProgress
  | keyof typeof rollout
  | keyof typeof batch
  | keyof typeof workspace
  | keyof typeof workflow
  | keyof typeof action
  | keyof typeof pool
  | keyof typeof template
  | keyof typeof event
  | keyof typeof localPod;

/** All failure reasons of an attempt. */
export const runFailureReasons = Object.keys(failures) as RunFailureReason[];

/** Failures that would recur on every attempt. They are never retried, regardless of the retry policy. */
export const finalRunFailures: ReadonlySet<RunFailureReason> = new Set([
  "ArtifactInputFailed",
  "OutputsInvalid",
  "OutputsTooLarge",
  "ArtifactInvalid",
  "SecretNotAvailable",
  "WorkspaceLost",
  "InvalidResources",
  "Cancelled",
  "RuntimeDeleted",
]);

/** Failures that may not recur on another attempt. These are the valid values of `retryPolicy.retryableReasons`. */
export const retryableRunFailures = runFailureReasons.filter((reason) => !finalRunFailures.has(reason));

/**
 * Which of these reasons a job reports for a lost Pod depends on timing, so `retry` selects all of them as `PodLost`.
 */
export const podLossReasons: readonly RunFailureReason[] = ["PodDeleted", "PodEvicted", "NodeLost", "WorkspaceLost"];

/** The valid values of `retry.reasons` in a job or step. */
export const retryReasons = [
  "PodLost" as const,
  ...retryableRunFailures.filter((reason) => !podLossReasons.includes(reason)),
];

/** The reasons grouped by subject, in the order of the reference. */
export const reasonGroups: readonly { readonly title: string; readonly reasons: readonly Reason[] }[] = [
  { title: "Waiting Runs", reasons: [...names(waiting), "WorkspaceLost"] },
  { title: "Failed attempts", reasons: names(failures) },
  { title: "Run progress", reasons: names(runProgress) },
  { title: "Function", reasons: names(rollout) },
  { title: "Batch", reasons: names(batch) },
  { title: "PersistentWorkspace", reasons: names(workspace) },
  { title: "WorkflowRun, jobs and steps", reasons: names(workflow) },
  { title: "WorkflowAction", reasons: names(action) },
  { title: "Runtime", reasons: names(pool) },
  { title: "Workflow and Action", reasons: names(template) },
  { title: "Events", reasons: names(event) },
  { title: "Pods of a local cluster", reasons: names(localPod) },
];

function names<T extends object>(group: T): (keyof T)[] {
  return Object.keys(group) as (keyof T)[];
}

/** The registry. */
export const reasons: Readonly<Record<Reason, ReasonInfo>> = Object.fromEntries(
  groups.flatMap((group) => Object.entries(group).map(([name, [meaning, advice]]) => [name, { meaning, advice }])),
) as Record<Reason, ReasonInfo>;
