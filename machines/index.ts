/**
 * The list of all statecharts. Documentation, transition rules and generated tests iterate over it, so a statechart that is
 * missing here gets none of them.
 */

import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type { Kind } from "#api/crd/kinds.ts";
import { timestamp } from "#util/time.ts";
import { attemptMachine, newAttempt } from "./attempt/machine.ts";
import { batchMachine, batchStatus, restoreBatch } from "./batch/machine.ts";
import { concurrencyMachine, concurrencyStatus, restoreConcurrency } from "./concurrency/machine.ts";
import { functionMachine, functionStatus, restoreFunction } from "./function/machine.ts";
import { jobMachine, jobStatus, restoreJob } from "./job/machine.ts";
import { jobMatrixMachine, jobMatrixStatus, restoreJobMatrix } from "./job-matrix/machine.ts";
import { jobWorkflowMachine, jobWorkflowStatus, restoreJobWorkflow } from "./job-workflow/machine.ts";
import {
  persistentWorkspaceMachine,
  persistentWorkspaceStatus,
  restorePersistentWorkspace,
} from "./persistent-workspace/machine.ts";
import { restoreRun, runMachine, runStatus } from "./run/machine.ts";
import { newSession, sessionMachine } from "./session/machine.ts";
import { newSessionOperation, sessionOperationMachine } from "./session-operation/machine.ts";
import { newStep, restoreStep, stepMachine, stepStatus } from "./step/machine.ts";
import { restoreStepAction, stepActionMachine, stepActionStatus } from "./step-action/machine.ts";
import { restoreStepGate, stepGateMachine, stepGateStatus } from "./step-gate/machine.ts";
import { restoreWorkflowAction, workflowActionMachine, workflowActionStatus } from "./workflow-action/machine.ts";
import { restoreWorkflowRun, workflowRunMachine, workflowRunStatus } from "./workflow-run/machine.ts";

/** Describes how the state of a statechart is stored. */
export interface Persistence {
  /** Kind whose status holds it. */
  readonly kind: Kind;
  /** The path within the kind's `status`. Empty for the status itself. */
  readonly path: string;
  restore(status: unknown): AnyMachineSnapshot;
  toStatus(snapshot: AnyMachineSnapshot): object;
}

export interface Lifecycle {
  readonly name: string;
  readonly machine: AnyStateMachine;
  /** Returns the snapshot before the first event. */
  initial(): AnyMachineSnapshot;
  /** Absent for a statechart that only exists in the memory of one process. */
  readonly persistence?: Persistence;
}

export const lifecycles: readonly Lifecycle[] = [
  {
    name: "run",
    machine: runMachine,
    initial: () => restoreRun(undefined),
    persistence: { kind: "Run", path: "", restore: restoreRun, toStatus: runStatus },
  },
  { name: "attempt", machine: attemptMachine, initial: newAttempt },
  { name: "session", machine: sessionMachine, initial: newSession },
  { name: "session-operation", machine: sessionOperationMachine, initial: newSessionOperation },
  {
    name: "function",
    machine: functionMachine,
    initial: () => restoreFunction(undefined),
    persistence: { kind: "Function", path: "", restore: restoreFunction, toStatus: functionStatus },
  },
  {
    name: "batch",
    machine: batchMachine,
    initial: () => restoreBatch(undefined),
    persistence: { kind: "Batch", path: "", restore: restoreBatch, toStatus: batchStatus },
  },
  {
    name: "persistent-workspace",
    machine: persistentWorkspaceMachine,
    initial: () => restorePersistentWorkspace(undefined),
    persistence: {
      kind: "PersistentWorkspace",
      path: "",
      restore: restorePersistentWorkspace,
      toStatus: persistentWorkspaceStatus,
    },
  },
  {
    name: "workflow-run",
    machine: workflowRunMachine,
    initial: () => restoreWorkflowRun(undefined),
    persistence: { kind: "WorkflowRun", path: "", restore: restoreWorkflowRun, toStatus: workflowRunStatus },
  },
  {
    name: "job",
    machine: jobMachine,
    initial: () => restoreJob(undefined),
    persistence: { kind: "WorkflowRun", path: "jobs.*", restore: restoreJob, toStatus: jobStatus },
  },
  {
    name: "job-matrix",
    machine: jobMatrixMachine,
    initial: () => restoreJobMatrix(undefined),
    persistence: { kind: "WorkflowRun", path: "jobs.*", restore: restoreJobMatrix, toStatus: jobMatrixStatus },
  },
  {
    name: "job-workflow",
    machine: jobWorkflowMachine,
    initial: () => restoreJobWorkflow(undefined),
    persistence: { kind: "WorkflowRun", path: "jobs.*", restore: restoreJobWorkflow, toStatus: jobWorkflowStatus },
  },
  {
    name: "step-action",
    machine: stepActionMachine,
    initial: () => restoreStepAction(newStep("step")),
    persistence: {
      kind: "WorkflowRun",
      path: "jobs.*.steps[]",
      restore: restoreStepAction,
      toStatus: stepActionStatus,
    },
  },
  {
    name: "step",
    machine: stepMachine,
    initial: () => restoreStep(newStep("step")),
    persistence: { kind: "WorkflowRun", path: "jobs.*.steps[]", restore: restoreStep, toStatus: stepStatus },
  },
  {
    name: "step-gate",
    machine: stepGateMachine,
    initial: () => restoreStepGate(newStep("step")),
    persistence: { kind: "WorkflowRun", path: "jobs.*.steps[]", restore: restoreStepGate, toStatus: stepGateStatus },
  },
  {
    name: "concurrency",
    machine: concurrencyMachine,
    initial: () => restoreConcurrency({ phase: "Pending", group: "group", joinTime: timestamp(0) }),
    persistence: {
      kind: "WorkflowRun",
      path: "concurrency[]",
      restore: restoreConcurrency,
      toStatus: concurrencyStatus,
    },
  },
  {
    name: "workflow-action",
    machine: workflowActionMachine,
    initial: () => restoreWorkflowAction(undefined),
    persistence: {
      kind: "WorkflowAction",
      path: "",
      restore: restoreWorkflowAction,
      toStatus: workflowActionStatus,
    },
  },
];

/** Returns the statechart with the given name. */
export function lifecycle(name: string): Lifecycle {
  const found = lifecycles.find((each) => each.name === name);
  if (found === undefined)
    throw new RangeError(
      `unknown statechart "${name}"; the statecharts are ${lifecycles.map((each) => each.name).join(", ")}`,
    );
  return found;
}

/** The statecharts whose state is the phase of a kind. Each gets a CRD rule, and a policy that restricts its writers. */
export const kindCharts = lifecycles.flatMap((chart) =>
  chart.persistence?.path === "" ? [{ ...chart, kind: chart.persistence.kind }] : [],
);
