import type { TSchema } from "@sinclair/typebox";
import { BatchStatus } from "#api/kinds/batch.ts";
import { FunctionStatus } from "#api/kinds/function.ts";
import { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { RunStatus } from "#api/kinds/run.ts";
import { WorkflowActionStatus } from "#api/kinds/workflow-action.ts";
import { ConcurrencyStatus, JobStatus, StepStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { type Lifecycle, lifecycles } from "#machines/index.ts";
import { attemptOracle } from "./oracles/attempt.ts";
import { batchOracle } from "./oracles/batch.ts";
import { concurrencyOracle } from "./oracles/concurrency.ts";
import { functionOracle } from "./oracles/function.ts";
import { jobFilesOracle } from "./oracles/job-files.ts";
import type { Oracle } from "./oracles/oracle.ts";
import { persistentWorkspaceOracle } from "./oracles/persistent-workspace.ts";
import { runOracle } from "./oracles/run.ts";
import { sessionOracle } from "./oracles/session.ts";
import { sessionOperationOracle } from "./oracles/session-operation.ts";
import { stepGateOracle } from "./oracles/step-gate.ts";
import { jobOracle, stepOracle } from "./oracles/workflow.ts";
import { workflowActionOracle } from "./oracles/workflow-action.ts";
import { jobMatrixOracle, jobWorkflowOracle, stepActionOracle } from "./oracles/workflow-groups.ts";
import { workflowRunOracle } from "./oracles/workflow-run.ts";
import { attemptWalk } from "./samples/attempt.ts";
import { batchWalk } from "./samples/batch.ts";
import { concurrencyWalk } from "./samples/concurrency.ts";
import { functionWalk } from "./samples/function.ts";
import { jobWalk } from "./samples/job.ts";
import { jobFilesWalk } from "./samples/job-files.ts";
import { jobMatrixWalk } from "./samples/job-matrix.ts";
import { jobWorkflowWalk } from "./samples/job-workflow.ts";
import { persistentWorkspaceWalk } from "./samples/persistent-workspace.ts";
import { runWalk } from "./samples/run.ts";
import type { Walk } from "./samples/samples.ts";
import { sessionWalk } from "./samples/session.ts";
import { sessionOperationWalk } from "./samples/session-operation.ts";
import { stepWalk } from "./samples/step.ts";
import { stepActionWalk } from "./samples/step-action.ts";
import { stepGateWalk } from "./samples/step-gate.ts";
import { workflowActionWalk } from "./samples/workflow-action.ts";
import { workflowRunWalk } from "./samples/workflow-run.ts";

export interface Model {
  readonly walk: Walk;
  readonly oracle: Oracle;
  /** The schema against which the API server would validate the status. */
  readonly schema?: TSchema;
}

const models: Readonly<Record<string, Model>> = {
  run: { walk: runWalk, oracle: runOracle, schema: RunStatus },
  attempt: { walk: attemptWalk, oracle: attemptOracle },
  concurrency: { walk: concurrencyWalk, oracle: concurrencyOracle, schema: ConcurrencyStatus },
  session: { walk: sessionWalk, oracle: sessionOracle },
  "session-operation": { walk: sessionOperationWalk, oracle: sessionOperationOracle },
  batch: { walk: batchWalk, oracle: batchOracle, schema: BatchStatus },
  function: { walk: functionWalk, oracle: functionOracle, schema: FunctionStatus },
  "persistent-workspace": {
    walk: persistentWorkspaceWalk,
    oracle: persistentWorkspaceOracle,
    schema: PersistentWorkspaceStatus,
  },
  "workflow-run": { walk: workflowRunWalk, oracle: workflowRunOracle, schema: WorkflowRunStatus },
  job: { walk: jobWalk, oracle: jobOracle, schema: JobStatus },
  step: { walk: stepWalk, oracle: stepOracle, schema: StepStatus },
  "job-files": { walk: jobFilesWalk, oracle: jobFilesOracle },
  "job-matrix": { walk: jobMatrixWalk, oracle: jobMatrixOracle, schema: JobStatus },
  "job-workflow": { walk: jobWorkflowWalk, oracle: jobWorkflowOracle, schema: JobStatus },
  "step-action": { walk: stepActionWalk, oracle: stepActionOracle, schema: StepStatus },
  "step-gate": { walk: stepGateWalk, oracle: stepGateOracle, schema: StepStatus },
  "workflow-action": { walk: workflowActionWalk, oracle: workflowActionOracle, schema: WorkflowActionStatus },
};

/** Every statechart with its model. A statechart without a model fails the run. */
export const modelled: readonly (Lifecycle & Model)[] = lifecycles.map((lifecycle) => {
  const model = models[lifecycle.name];
  if (model === undefined) throw new RangeError(`test/model has no model of the ${lifecycle.name} chart`);
  return { ...lifecycle, ...model };
});

export type ModelledStatechart = (typeof modelled)[number];
