import { jobMachine, jobStatus, restoreJob } from "#machines/job.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreStepGate, type StepGateEvent, stepGateMachine, stepGateStatus } from "#machines/step-gate.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run.ts";
import { planOf } from "#workflows/matrix.ts";
import {
  matchesNode,
  type Node,
  type NodeFieldSelector,
  parseNodeFieldSelector,
} from "#workflows/node-field-selector.ts";
import { type GateWork, gateOf, stepsOf, type WorkflowPlan } from "#workflows/plan.ts";
import { refuse, type Verdict } from "./verdict.ts";

/** A gate that waits. */
export interface ActiveGate {
  /** The ID of its job or matrix instance. */
  readonly jobId: string;
  /** The index of its step. */
  readonly index: number;
  readonly work: GateWork;
  readonly node: Node;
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
      if (work === undefined || job.steps?.[index]?.phase !== "Suspended") continue;
      const phase = "Suspended";
      const node = { name: `${jobId}/${name}`, job: jobPlan.id, step: name, displayName: name, phase, type: "Gate" };
      found.push({ jobId, index, work, node });
    }
  }
  return found;
}

export type Chosen = { readonly ok: true; readonly gates: readonly ActiveGate[] } | { ok: false; verdict: Verdict };

/** Returns the gates that a selector matches, or the reason why the selector is unusable. */
export function choose(gates: readonly ActiveGate[], text: string, none: "NothingToResume" | "NothingToStop"): Chosen {
  const parsed = parseNodeFieldSelector(text);
  if (!parsed.ok) return { ok: false, verdict: refuse("InvalidNodeFieldSelector", parsed.message) };
  const selector: NodeFieldSelector = parsed.selector;
  const chosen = gates.filter(({ node }) => matchesNode(selector, node));
  if (chosen.length > 0) return { ok: true, gates: chosen };
  const waiting = gates.map(({ node }) => node.name);
  const known = waiting.length === 0 ? "no gates are waiting" : `waiting gates: ${waiting.join(", ")}`;
  return { ok: false, verdict: refuse(none, `no waiting gate matches ${text}; ${known}`) };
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
  return step(workflowRunMachine, snapshot, { type: "JOBS", jobs }).snapshot;
}
