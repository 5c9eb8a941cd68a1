/**
 * The list of all statecharts. Documentation, transition rules and generated tests iterate over it, so a statechart
 * that is missing here gets none of them.
 */

import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type { Kind } from "#api/crd/kinds.ts";
import { timestamp } from "#util/time.ts";
import { attemptMachine, newAttempt } from "./attempt/machine.ts";
import { batchMachine, batchStatus, restoreBatch } from "./batch/machine.ts";
import { concurrencyMachine, concurrencyStatus, newMembership, restoreConcurrency } from "./concurrency/machine.ts";
import { functionMachine, functionStatus, restoreFunction } from "./function/machine.ts";
import { jobMachine, jobStatus, restoreJob } from "./job/machine.ts";
import { jobFilesMachine, restoreJobFiles } from "./job-files/machine.ts";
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
  /** Absent for a statechart whose state is not a phase. */
  readonly persistence?: Persistence;
  /** The field from which such a state is derived. Without it, the state only exists in the memory of one process. */
  readonly derivedFrom?: string;
}

function storedLifecycle<Status, Snapshot extends AnyMachineSnapshot>(
  machine: AnyStateMachine,
  [kind, path = ""]: readonly [kind: Kind, path?: string],
  restore: (status: Status) => Snapshot,
  toStatus: (snapshot: Snapshot) => object,
  initial?: Status,
): Lifecycle {
  const persistence: Persistence = { kind, path, restore, toStatus };
  return { name: machine.id, machine, initial: () => persistence.restore(initial), persistence };
}

export const lifecycles: readonly Lifecycle[] = [
  storedLifecycle(runMachine, ["Run"], restoreRun, runStatus),
  { name: "attempt", machine: attemptMachine, initial: newAttempt },
  { name: "session", machine: sessionMachine, initial: newSession },
  { name: "session-operation", machine: sessionOperationMachine, initial: newSessionOperation },
  storedLifecycle(functionMachine, ["Function"], restoreFunction, functionStatus),
  storedLifecycle(batchMachine, ["Batch"], restoreBatch, batchStatus),
  storedLifecycle(
    persistentWorkspaceMachine,
    ["PersistentWorkspace"],
    restorePersistentWorkspace,
    persistentWorkspaceStatus,
  ),
  storedLifecycle(workflowRunMachine, ["WorkflowRun"], restoreWorkflowRun, workflowRunStatus),
  storedLifecycle(jobMachine, ["WorkflowRun", "jobs.*"], restoreJob, jobStatus),
  storedLifecycle(jobMatrixMachine, ["WorkflowRun", "jobs.*"], restoreJobMatrix, jobMatrixStatus),
  storedLifecycle(jobWorkflowMachine, ["WorkflowRun", "jobs.*"], restoreJobWorkflow, jobWorkflowStatus),
  {
    name: "job-files",
    machine: jobFilesMachine,
    initial: restoreJobFiles,
    derivedFrom: "`status.jobs.*.savedFiles` of WorkflowRun",
  },
  storedLifecycle(
    stepActionMachine,
    ["WorkflowRun", "jobs.*.steps[]"],
    restoreStepAction,
    stepActionStatus,
    newStep("step"),
  ),
  storedLifecycle(stepMachine, ["WorkflowRun", "jobs.*.steps[]"], restoreStep, stepStatus, newStep("step")),
  storedLifecycle(stepGateMachine, ["WorkflowRun", "jobs.*.steps[]"], restoreStepGate, stepGateStatus, newStep("step")),
  storedLifecycle(
    concurrencyMachine,
    ["WorkflowRun", "concurrency[]"],
    restoreConcurrency,
    concurrencyStatus,
    newMembership({ group: "group", joinTime: timestamp(0) }),
  ),
  storedLifecycle(workflowActionMachine, ["WorkflowAction"], restoreWorkflowAction, workflowActionStatus),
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

/**
 * The statecharts whose state is the phase of a kind. Each gets a CRD rule, and a policy that restricts its writers.
 */
export const kindLifecycles = lifecycles.flatMap((statechart) =>
  statechart.persistence?.path === "" ? [{ ...statechart, kind: statechart.persistence.kind }] : [],
);
