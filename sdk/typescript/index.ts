/// <reference types="node" preserve="true" />
/** The kruntimes TypeScript SDK: `import { connect } from "kruntimes"`. */

export type { Task } from "#api/gateway/api.ts";
export type { BatchInfo, ItemError, ItemFile, ItemResult } from "#api/gateway/batches.ts";
export type { FunctionSummary, Revision } from "#api/gateway/functions.ts";
export type { PortUrl } from "#api/gateway/ports.ts";
export type { SessionInfo } from "#api/gateway/session-info.ts";
export type { LogLine } from "#api/gateway/tasks.ts";
export type {
  ActionResult,
  Gate,
  JobArtifact,
  JobInfo,
  PlannedJobInfo,
  ReuseInfo,
  StepInfo,
  WorkflowRunInfo,
} from "#api/gateway/workflows.ts";
export type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
export type { Batch, BatchSpec, BatchStatus } from "#api/kinds/batch.ts";
export type { FunctionResource, FunctionRevision, FunctionSpec, FunctionStatus } from "#api/kinds/function.ts";
export type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
export type { Run, RunPhase, RunSpec, RunStatus } from "#api/kinds/run.ts";
export type { Runtime } from "#api/kinds/runtime.ts";
export type { SessionSnapshot } from "#api/kinds/session-snapshot.ts";
export type { Action, Workflow } from "#api/kinds/workflow.ts";
export type { WorkflowAction } from "#api/kinds/workflow-action.ts";
export type { WorkflowRun, WorkflowRunPhase, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
export type { LogItem } from "#api/logs/api.ts";
export type { KubeList, KubeObject, ObjectMeta, WatchEvent } from "#api/meta.ts";
export {
  actions,
  batches,
  functions,
  persistentWorkspaces,
  runs,
  runtimes,
  sessionSnapshots,
  workflowActions,
  workflowRuns,
  workflows,
} from "#api/resources.ts";
export type { OperationInfo, SessionFailure, SessionFile, TerminalSize } from "#api/sessions/api.ts";
export type { FileEvent, FolderResult, SkippedEntry } from "#api/sessions/files.ts";
export type { ProcessInfo, SignalName } from "#api/sessions/processes.ts";
export type { Snapshot } from "#api/sessions/snapshots.ts";
export type { KubeConfigLike } from "#kube/kubeconfig/client-node.ts";
export type { ResourceClient, ResourceType } from "#kube/resource.ts";
export { isAlreadyExists, isConflict, isForbidden, isNotFound, StatusError, TransportError } from "#kube/transport.ts";
export { DeletedError } from "#kube/watch-object.ts";
export type { ArtifactEntry } from "#sdk/artifacts/artifact-refs.ts";
export { ArtifactDamagedError, ArtifactNotReadableError } from "#sdk/artifacts/artifacts.ts";
export { BatchFilesError, BatchStoppedError } from "#sdk/batches/batches.ts";
export type { BatchClient, LocalFiles, MapOptions } from "#sdk/batches/client.ts";
export type { ResultOptions } from "#sdk/batches/results.ts";
export type { BatchWork } from "#sdk/batches/work.ts";
export type { KruntimesClient } from "#sdk/client.ts";
export { type Cluster, type ConnectOptions, connect } from "#sdk/cluster/cluster.ts";
export { NoClusterError } from "#sdk/cluster/connection.ts";
export type { SubmitOptions } from "#sdk/cluster/create-once.ts";
export type { CreateOptions } from "#sdk/cluster/create-options.ts";
export type {
  DownloadArtifactOptions,
  Ended,
  Handle,
  LogOptions,
  OutputItem,
  WaitOptions,
} from "#sdk/cluster/handle.ts";
export { type WaitForOptions, WaitTimeoutError } from "#sdk/cluster/wait.ts";
export { WorkflowFileError } from "#sdk/definitions/errors.ts";
export { CallError } from "#sdk/functions/call-error.ts";
export type { FunctionClient, RollbackOptions } from "#sdk/functions/client.ts";
export { type FunctionCode, FunctionCodeError } from "#sdk/functions/code.ts";
export type { DeployOptions } from "#sdk/functions/deploy.ts";
export type { CallOptions } from "#sdk/functions/functions.ts";
export type { FunctionInfo } from "#sdk/functions/info.ts";
export type { RolloutOptions } from "#sdk/functions/manage.ts";
export { FunctionNotReadyError } from "#sdk/functions/rollout.ts";
export type { Scaling } from "#sdk/functions/scaling.ts";
export { FunctionAnswerError } from "#sdk/functions/values.ts";
export { NoGatewayError } from "#sdk/gateway/address.ts";
export { connectGateway, type GatewayClient, type GatewayOptions } from "#sdk/gateway/connect.ts";
export type { ListOptions } from "#sdk/options.ts";
export type { ResourceOptions, Variables } from "#sdk/runs/settings.ts";
export type { JoinSessionOptions, SessionClient } from "#sdk/sessions/client.ts";
export type {
  CodeContext,
  CodeError,
  CodeExecution,
  CodeInterpreter,
  CodeLanguage,
  CodeResult,
  CodeTable,
  ContextOptions,
  RunCodeOptions,
} from "#sdk/sessions/code.ts";
export { OperationFailedError, SessionEndedError, SessionOpenTimeoutError } from "#sdk/sessions/errors.ts";
export type { OpenSessionOptions } from "#sdk/sessions/open.ts";
export type { SessionWaiting } from "#sdk/sessions/opening.ts";
export type { PortForward } from "#sdk/sessions/port-forward.ts";
export type { ForwardPortOptions, PortUrlOptions, SessionPorts } from "#sdk/sessions/ports.ts";
export type {
  CommandOptions,
  CommandResult,
  Content,
  Sandbox,
  SessionCommand,
  SpawnOptions,
} from "#sdk/sessions/sandbox.ts";
export type { ClientSession, Session } from "#sdk/sessions/session.ts";
export type { DirectoryWatch, FolderOptions, SessionFiles, WatchOptions } from "#sdk/sessions/session-files.ts";
export type { SessionProcesses } from "#sdk/sessions/session-processes.ts";
export type { SessionSnapshots, SnapshotClient, SnapshotOptions } from "#sdk/sessions/snapshots.ts";
export type { SessionTimeout } from "#sdk/sessions/timeout.ts";
export type { RunOptions, TaskClient } from "#sdk/tasks/client.ts";
export { TaskFailedError, type TaskSpec } from "#sdk/tasks/task.ts";
export type {
  ActionOptions,
  ResumeOptions,
  RetryOptions,
  SkipOptions,
  StopOptions,
} from "#sdk/workflows/action-client.ts";
export { ActionError } from "#sdk/workflows/action-request.ts";
export type { StepLogLine, WorkflowClient, WorkflowFileSettings, WorkflowSettings } from "#sdk/workflows/client.ts";
export { WorkflowFailedError } from "#sdk/workflows/info.ts";
export type { ArchiveListOptions } from "./workflows/archive.ts";
