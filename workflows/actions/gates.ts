import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { jobMachine, jobStatus, restoreJob } from "#machines/job/machine.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreStepGate, type StepGateEvent, stepGateMachine, stepGateStatus } from "#machines/step-gate/machine.ts";
import type { ApprovalRequest } from "#machines/workflow-action/approval-rules.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { parseTime } from "#util/time.ts";
import { planOf } from "../matrix/matrix.ts";
import { type GateWork, gateOf, stepsOf, type WorkflowPlan } from "../plan.ts";
import type { Node } from "../runs/node-field-selector.ts";

/** A gate that waits. */
export interface ActiveGate {
  /** The ID of its job or matrix instance. */
  readonly jobId: string;
  readonly job: JobStatus;
  /** The steps of that job, which include the gate's status. */
  readonly steps: readonly StepStatus[];
  readonly status: StepStatus;
  readonly work: GateWork;
  readonly node: Node;
}

/** Returns the waiting gates of a run, in graph order. */
export function activeGates({ context }: WorkflowRunSnapshot, plan: WorkflowPlan): ActiveGate[] {
  const found: ActiveGate[] = [];
  for (const [jobId, job] of Object.entries(context.status.jobs ?? {})) {
    const jobPlan = planOf(plan, jobId);
    if (jobPlan === undefined || job.phase !== "Suspended") continue;

    const { steps = [] } = job;
    for (const step of stepsOf(jobPlan)) {
      const { name, index } = step;
      const work = gateOf(step);
      const status = steps[index];
      if (work === undefined || status?.phase !== "Suspended") continue;

      const { phase, startTime = "" } = status;
      const node = {
        name: `${jobId}/${name}`,
        job: jobPlan.id,
        step: name,
        displayName: name,
        phase,
        type: "Gate",
        startTime,
      };
      found.push({ jobId, job, steps, status, work, node });
    }
  }

  return found;
}

export const approvalRequestOf = ({ node, work, status }: ActiveGate): ApprovalRequest => ({
  gate: node.name,
  request: `name=${node.name},startTime=${node.startTime}`,
  approvers: work.approvers,
  deadline: parseTime(status.gate?.deadline),
});

/** Sends an event to each gate, and returns the updated run. A job waits at only one gate at a time. */
export function sendToGates(
  snapshot: WorkflowRunSnapshot,
  events: readonly { readonly gate: ActiveGate; readonly event: StepGateEvent }[],
): WorkflowRunSnapshot {
  const jobs = { ...snapshot.context.status.jobs };
  for (const { gate, event } of events) {
    const { jobId, job, status } = gate;
    const next = stepGateStatus(step(stepGateMachine, restoreStepGate(status), event).snapshot);
    const steps = gate.steps.map((each) => (each === status ? next : each));
    jobs[jobId] = jobStatus(step(jobMachine, restoreJob(job), { type: "STEPS", steps }).snapshot);
  }

  const { concurrency = [] } = snapshot.context.status;
  return step(workflowRunMachine, snapshot, { type: "JOBS", jobs, concurrency }).snapshot;
}
