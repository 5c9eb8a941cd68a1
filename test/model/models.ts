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
import type { Oracle } from "./oracles/oracle.ts";
import { persistentWorkspaceOracle } from "./oracles/persistent-workspace.ts";
import { runOracle } from "./oracles/run.ts";
import { sessionOracle } from "./oracles/session.ts";
import { sessionOperationOracle } from "./oracles/session-operation.ts";
import { stepGateOracle } from "./oracles/step-gate.ts";
import { jobOracle, stepOracle, workflowRunOracle } from "./oracles/workflow.ts";
import { workflowActionOracle } from "./oracles/workflow-action.ts";
import { jobMatrixOracle, jobWorkflowOracle, stepActionOracle } from "./oracles/workflow-groups.ts";
import { attemptWalk } from "./samples/attempt.ts";
import { batchWalk } from "./samples/batch.ts";
import { concurrencyWalk } from "./samples/concurrency.ts";
import { functionWalk } from "./samples/function.ts";
import { jobWalk } from "./samples/job.ts";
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

/**
 * Minimum counts from when the walk was committed. Raise them as a statechart grows, and lower them only if it really lost
 * something.
 */
export interface Minimums {
  readonly states: number;
  readonly transitions: number;
  /** Guards that rejected an event with no other branch to handle it. */
  readonly refusals: number;
  readonly coveringPaths: number;
  readonly simplePaths: number;
  /** For the replay with real components, the number of arrangeable paths and of the rejections that they cause. */
  readonly arrangedPaths: number;
  readonly arrangedRefusals: number;
}

export interface Model {
  readonly walk: Walk;
  readonly oracle: Oracle;
  /** The schema against which the API server would validate the status. */
  readonly schema?: TSchema;
  readonly minimums: Minimums;
}

const models: Readonly<Record<string, Model>> = {
  run: {
    walk: runWalk,
    oracle: runOracle,
    schema: RunStatus,
    minimums: {
      states: 10,
      transitions: 37,
      refusals: 4,
      coveringPaths: 4200,
      simplePaths: 26,
      arrangedPaths: 101,
      arrangedRefusals: 0,
    },
  },
  attempt: {
    walk: attemptWalk,
    oracle: attemptOracle,
    minimums: {
      states: 12,
      transitions: 49,
      refusals: 1,
      coveringPaths: 780,
      simplePaths: 261,
      arrangedPaths: 229,
      arrangedRefusals: 1,
    },
  },
  concurrency: {
    walk: concurrencyWalk,
    oracle: concurrencyOracle,
    schema: ConcurrencyStatus,
    minimums: {
      states: 4,
      transitions: 4,
      refusals: 1,
      coveringPaths: 4,
      simplePaths: 2,
      arrangedPaths: 2,
      arrangedRefusals: 0,
    },
  },
  session: {
    walk: sessionWalk,
    oracle: sessionOracle,
    minimums: {
      states: 7,
      transitions: 7,
      refusals: 0,
      coveringPaths: 5,
      simplePaths: 2,
      arrangedPaths: 4,
      arrangedRefusals: 0,
    },
  },
  "session-operation": {
    walk: sessionOperationWalk,
    oracle: sessionOperationOracle,
    minimums: {
      states: 9,
      transitions: 17,
      refusals: 0,
      coveringPaths: 20,
      simplePaths: 10,
      arrangedPaths: 20,
      arrangedRefusals: 0,
    },
  },
  batch: {
    walk: batchWalk,
    oracle: batchOracle,
    schema: BatchStatus,
    minimums: {
      states: 7,
      transitions: 11,
      refusals: 0,
      coveringPaths: 11,
      simplePaths: 7,
      arrangedPaths: 11,
      arrangedRefusals: 0,
    },
  },
  function: {
    walk: functionWalk,
    oracle: functionOracle,
    schema: FunctionStatus,
    minimums: {
      states: 5,
      transitions: 12,
      refusals: 0,
      coveringPaths: 12,
      simplePaths: 4,
      arrangedPaths: 12,
      arrangedRefusals: 0,
    },
  },
  "persistent-workspace": {
    walk: persistentWorkspaceWalk,
    oracle: persistentWorkspaceOracle,
    schema: PersistentWorkspaceStatus,
    minimums: {
      states: 4,
      transitions: 20,
      refusals: 8,
      coveringPaths: 1390,
      simplePaths: 10,
      arrangedPaths: 104,
      arrangedRefusals: 0,
    },
  },
  "workflow-run": {
    walk: workflowRunWalk,
    oracle: workflowRunOracle,
    schema: WorkflowRunStatus,
    minimums: {
      states: 6,
      transitions: 60,
      refusals: 31,
      coveringPaths: 3400,
      simplePaths: 6,
      arrangedPaths: 35,
      arrangedRefusals: 0,
    },
  },
  job: {
    walk: jobWalk,
    oracle: jobOracle,
    schema: JobStatus,
    minimums: {
      states: 9,
      transitions: 37,
      refusals: 13,
      coveringPaths: 9900,
      simplePaths: 11,
      arrangedPaths: 63,
      arrangedRefusals: 0,
    },
  },
  step: {
    walk: stepWalk,
    oracle: stepOracle,
    schema: StepStatus,
    minimums: {
      states: 7,
      transitions: 23,
      refusals: 1,
      coveringPaths: 980,
      simplePaths: 14,
      arrangedPaths: 122,
      arrangedRefusals: 1,
    },
  },
  "job-matrix": {
    walk: jobMatrixWalk,
    oracle: jobMatrixOracle,
    schema: JobStatus,
    minimums: {
      states: 6,
      transitions: 6,
      refusals: 0,
      coveringPaths: 40,
      simplePaths: 5,
      arrangedPaths: 6,
      arrangedRefusals: 0,
    },
  },
  "job-workflow": {
    walk: jobWorkflowWalk,
    oracle: jobWorkflowOracle,
    schema: JobStatus,
    minimums: {
      states: 8,
      transitions: 19,
      refusals: 1,
      coveringPaths: 100,
      simplePaths: 5,
      arrangedPaths: 15,
      arrangedRefusals: 0,
    },
  },
  "step-action": {
    walk: stepActionWalk,
    oracle: stepActionOracle,
    schema: StepStatus,
    minimums: {
      states: 7,
      transitions: 14,
      refusals: 7,
      coveringPaths: 100,
      simplePaths: 5,
      arrangedPaths: 12,
      arrangedRefusals: 0,
    },
  },
  "step-gate": {
    walk: stepGateWalk,
    oracle: stepGateOracle,
    schema: StepStatus,
    minimums: {
      states: 6,
      transitions: 6,
      refusals: 0,
      coveringPaths: 100,
      simplePaths: 6,
      arrangedPaths: 7,
      arrangedRefusals: 0,
    },
  },
  "workflow-action": {
    walk: workflowActionWalk,
    oracle: workflowActionOracle,
    schema: WorkflowActionStatus,
    minimums: {
      states: 3,
      transitions: 2,
      refusals: 0,
      coveringPaths: 10,
      simplePaths: 2,
      arrangedPaths: 6,
      arrangedRefusals: 0,
    },
  },
};

/** Every statechart with its model. A statechart without a model fails the run. */
export const modelled: readonly (Lifecycle & Model)[] = lifecycles.map((each) => {
  const model = models[each.name];
  if (model === undefined) throw new RangeError(`test/model has no model of the ${each.name} chart`);
  return { ...each, ...model };
});
