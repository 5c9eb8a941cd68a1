/// <reference types="node" preserve="true" />
/** What programs that use kruntimes import: `import { connect } from "kruntimes"`. */

export type { Task } from "#api/gateway-api.ts";
export type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
export type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
export type { Run, RunPhase, RunSpec, RunStatus } from "#api/kinds/run.ts";
export type { Runtime } from "#api/kinds/runtime.ts";
export type { Action, Workflow } from "#api/kinds/workflow.ts";
export type { WorkflowAction } from "#api/kinds/workflow-action.ts";
export type { WorkflowRun, WorkflowRunPhase, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
export type { LogItem } from "#api/log-api.ts";
export type { KubeList, KubeObject, ObjectMeta, WatchEvent } from "#api/meta.ts";
export {
  actions,
  persistentWorkspaces,
  runs,
  runtimes,
  workflowActions,
  workflowRuns,
  workflows,
} from "#api/resources.ts";
export type { OperationInfo, SessionFailure, SessionFile, TerminalSize } from "#api/session-api.ts";
export type { ArtifactEntry } from "#client/artifacts/artifact-refs.ts";
export { ArtifactDamagedError, ArtifactNotReadableError } from "#client/artifacts/artifacts.ts";
export { type Cluster, type ConnectOptions, connect } from "#client/cluster/cluster.ts";
export { NoClusterError } from "#client/cluster/connection.ts";
export type { CreateOptions } from "#client/cluster/create-options.ts";
export type {
  DownloadArtifactOptions,
  Ended,
  Handle,
  LogOptions,
  OutputItem,
  WaitOptions,
} from "#client/cluster/handle.ts";
export { type CallOptions, FunctionNotReadyError } from "#client/functions/functions.ts";
export { FunctionAnswerError } from "#client/functions/values.ts";
export { connectGateway, type GatewayClient, type GatewayOptions } from "#client/gateway/connect.ts";
export { NoGatewayError } from "#client/gateway/place.ts";
export { OperationFailedError, SessionEndedError, SessionOpenTimeoutError } from "#client/sessions/errors.ts";
export type { OpenSessionOptions } from "#client/sessions/open.ts";
export type { SessionWaiting } from "#client/sessions/opening.ts";
export type {
  CommandOptions,
  CommandResult,
  Content,
  Sandbox,
  SessionCommand,
  SpawnOptions,
} from "#client/sessions/sandbox.ts";
export type { Session } from "#client/sessions/session.ts";
export { ActionError } from "#client/workflows/action-request.ts";
export type { ResourceClient, ResourceType } from "#kube/resource.ts";
export { isAlreadyExists, isConflict, isForbidden, isNotFound, StatusError, TransportError } from "#kube/transport.ts";
export { DeletedError } from "#kube/watch-object.ts";
