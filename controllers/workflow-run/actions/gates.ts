import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { jobMachine, jobStatus, restoreJob } from "#machines/job/machine.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreStepGate, type StepGateEvent, stepGateMachine, stepGateStatus } from "#machines/step-gate/machine.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { parseTime } from "#util/time.ts";
import { whyNotApprover } from "#workflows/gates/approvers.ts";
import { planOf } from "#workflows/matrix/matrix.ts";
import { type GateWork, gateOf, stepsOf, type WorkflowPlan } from "#workflows/plan.ts";
import type { Node } from "#workflows/runs/node-field-selector.ts";

/** A gate that waits. */
export interface ActiveGate {
  /** The ID of its job or matrix instance. */
  readonly jobId: string;
  /** The index of its step. */
  readonly index: number;
  readonly work: GateWork;
  readonly node: Node;
  /** RFC 3339. */
  readonly deadline: string | undefined;
}

/** Returns the waiting gates of a run, in graph order. */
export function activeGates({ context }: WorkflowRunSnapshot, plan: WorkflowPlan): ActiveGate[] {
  const found: ActiveGate[] = [];
  for (const [jobId, job] of Object.entries(context.status.jobs ?? {})) {
    const jobPlan = planOf(plan, jobId);
    if (jobPlan === undefined || job.phase !== "Suspended") continue;
    for (const step of stepsOf(jobPlan)) {
      const { name, index } = step;
      const work = gateOf(step);
      const { phase, gate, startTime = "" } = job.steps?.[index] ?? {};
      if (work === undefined || phase !== "Suspended") continue;
      const node = {
        name: `${jobId}/${name}`,
        job: jobPlan.id,
        step: name,
        displayName: name,
        phase,
        type: "Gate",
        startTime,
      };
      found.push({ jobId, index, work, node, deadline: gate?.deadline });
    }
  }
  return found;
}

/** Returns why a Resume cannot open a gate, or undefined if it can. */
export function whyDenied(
  { work, node, deadline }: ActiveGate,
  { metadata, spec }: WorkflowAction,
  authors: readonly string[] | undefined,
): string | undefined {
  if (spec.resume?.requests?.includes(`name=${node.name},startTime=${node.startTime}`) === false)
    return `gate ${node.name} was not approved: its current request is not in spec.resume.requests; review the run again`;
  if (work.approvers === undefined) return undefined;
  // The creation time counts, so that an outage of the controller neither extends the deadline nor loses an approval.
  const isLate = (parseTime(metadata.creationTimestamp) ?? 0) > (parseTime(deadline) ?? Number.POSITIVE_INFINITY);
  const denial = isLate ? "its deadline has passed" : whyNotApprover(work.approvers, spec.requester, authors);
  return denial && `gate ${node.name} was not approved: ${denial}`;
}

/** Sends an event to each of the given gates, and returns the updated run. */
export function sendToGates(
  snapshot: WorkflowRunSnapshot,
  events: readonly { readonly gate: ActiveGate; readonly event: StepGateEvent }[],
): WorkflowRunSnapshot {
  const jobs = { ...snapshot.context.status.jobs };
  for (const { gate, event } of events) {
    const job = jobs[gate.jobId];
    const status = job?.steps?.[gate.index];
    if (job === undefined || status === undefined) continue;
    const next = stepGateStatus(step(stepGateMachine, restoreStepGate(status), event).snapshot);
    const steps = (job.steps ?? []).with(gate.index, next);
    jobs[gate.jobId] = jobStatus(step(jobMachine, restoreJob(job), { type: "STEPS", steps }).snapshot);
  }
  const { concurrency = [] } = snapshot.context.status;
  return step(workflowRunMachine, snapshot, { type: "JOBS", jobs, concurrency }).snapshot;
}
