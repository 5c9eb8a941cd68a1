import type { Batch } from "./kinds/batch.ts";
import type { FunctionResource } from "./kinds/function.ts";
import type { PersistentWorkspace } from "./kinds/persistent-workspace.ts";
import type { Run } from "./kinds/run.ts";
import type { Runtime } from "./kinds/runtime.ts";
import type { SessionSnapshot } from "./kinds/session-snapshot.ts";
import type { Action, Workflow } from "./kinds/workflow.ts";
import type { WorkflowAction } from "./kinds/workflow-action.ts";
import type { WorkflowRun } from "./kinds/workflow-run.ts";
import { group, version } from "./labels.ts";
import type { KubeObject } from "./meta.ts";

/** The information needed to address a kruntimes kind. It is structurally a `ResourceType` of the client layer. */
export interface OwnResource<T extends KubeObject> {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: true;
  /** Carries the object type; never set. */
  readonly type?: T;
}

const defineResource = <T extends KubeObject>(kind: string, plural: string): OwnResource<T> => ({
  group,
  version,
  kind,
  plural,
  namespaced: true,
});

export const runs = defineResource<Run>("Run", "runs");
export const runtimes = defineResource<Runtime>("Runtime", "runtimes");
export const persistentWorkspaces = defineResource<PersistentWorkspace>("PersistentWorkspace", "persistentworkspaces");
export const sessionSnapshots = defineResource<SessionSnapshot>("SessionSnapshot", "sessionsnapshots");
export const functions = defineResource<FunctionResource>("Function", "functions");
export const batches = defineResource<Batch>("Batch", "batches");
export const workflows = defineResource<Workflow>("Workflow", "workflows");
export const actions = defineResource<Action>("Action", "actions");
export const workflowRuns = defineResource<WorkflowRun>("WorkflowRun", "workflowruns");
export const workflowActions = defineResource<WorkflowAction>("WorkflowAction", "workflowactions");

/** All kinds, in the order in which they are applied. A kind comes before the kinds that refer to it. */
export const ownResources: readonly OwnResource<KubeObject>[] = [
  runtimes,
  persistentWorkspaces,
  sessionSnapshots,
  actions,
  workflows,
  runs,
  functions,
  batches,
  workflowRuns,
  workflowActions,
];
