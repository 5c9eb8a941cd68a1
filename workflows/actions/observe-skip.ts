/** Reports the jobs that a Skip selects, with their gates and outputs. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { failsRun } from "#machines/work/derive.ts";
import type { AfterRepeat, GateFacts, SelectedJob, SuppliedOutputs } from "#machines/workflow-action/skip-rules.ts";
import { conditionUsesOutputs } from "../inputs/input-use.ts";
import { jobKind } from "../jobs/kinds.ts";
import { callOf, fetchOf, gateOf, hasGate, type JobPlan, stepsOf } from "../plan.ts";
import { wouldRun } from "../retry/retry-conditions.ts";
import { bytesOf } from "../runs/status-budget.ts";
import { maxOutputs } from "../values/outputs.ts";
import { calledRunOf } from "./kept-calls.ts";
import { type Member, membersOf } from "./members.ts";
import type { SkipResult } from "./plan-skip.ts";

export const selectedJobs = (result: SkipResult): SelectedJob[] =>
  result.selected.map(({ id, job }) => ({
    id,
    job: job.id,
    ancestors: job.ancestors,
    ...(fetchOf(job) && { fetchesSource: true }),
    declaredOutputs: [...(callOf(job)?.plan ?? job).outputs.keys()],
    builtInOutputs: jobKind(job.work).outputs ?? [],
    gateGuardsValues: result.gated.includes(job.id),
    afterRepeat: afterRepeat(job, result),
  }));

function afterRepeat(job: JobPlan, { repeated, attempt }: SkipResult): AfterRepeat | undefined {
  const { plan, jobs, set, values } = attempt.context;
  const first = [job.id, ...job.ancestors].find((id) => repeated.has(id));
  if (first === undefined) return undefined;

  /** Assumes that the repeated jobs fail, and that the other jobs of the set are skipped as a result. */
  const runsIfJobIs = (phase: "Succeeded" | "Skipped", dependent: JobPlan) =>
    wouldRun(dependent, jobs, values, (id) => {
      if (id === job.id) return phase;
      if (repeated.has(id)) return "Failed";
      return set.has(id) ? "Skipped" : undefined;
    });
  const unguarded = plan.jobs
    .values()
    .filter(({ needs }) => needs.includes(job.id))
    .find((dependent) => runsIfJobIs("Succeeded", dependent) && !runsIfJobIs("Skipped", dependent));
  const reopenedNeeds = job.needs.filter((id) => set.has(id));
  return {
    repeated: first,
    undoesJobs: Boolean(job.undoes?.length),
    conditionUsesOutputs: conditionUsesOutputs(job, reopenedNeeds),
    unguardedDependent: unguarded?.id,
  };
}

export const suppliedOutputs = (outputs: Readonly<Record<string, string>> = {}): SuppliedOutputs => ({
  names: Object.keys(outputs),
  characters: Object.entries(outputs).flat().join("").length,
  maxCharacters: maxOutputs,
  bytes: bytesOf(outputs),
});

/** Returns the gates of the selected jobs, and of the failed jobs before them. */
export function passedGates({ selected, attempt }: SkipResult): GateFacts[] {
  const { plan, jobs, calledRuns = [] } = attempt.context;
  const ancestors = new Set(selected.flatMap(({ job }) => job.ancestors));
  const failedBefore = membersOf(plan, jobs).filter(({ job, status }) => ancestors.has(job.id) && failsRun(status));
  return [...selected, ...failedBefore].flatMap((member) => gatesOf(member, calledRuns));
}

/** With a status function, the failure itself may have made the condition false. */
const isExcluded = (condition: JobPlan["if"], reason: string | undefined): boolean =>
  reason === "ConditionNotMet" && !condition?.asksStatus;

/** Returns the gates of a job, at any depth, that no condition has excluded. */
function gatesOf(member: Member, calledRuns: readonly WorkflowRun[]): GateFacts[] {
  const { job, id, status } = member;
  if (!hasGate(job) || isExcluded(job.if, status.reason)) return [];

  const called = callOf(job)?.plan;
  const gates = called
    ? membersOf(called, calledRunOf(status, calledRuns)?.status?.jobs).flatMap((each) => gatesOf(each, calledRuns))
    : ownGates(member);
  return gates.map((gate) => ({ ...gate, name: `${id}/${gate.name}` }));
}

function ownGates({ job, status }: Member): GateFacts[] {
  return stepsOf(job).flatMap((step) => {
    const gate = gateOf(step);
    const { phase, reason } = status.steps?.[step.index] ?? {};
    if (gate === undefined || isExcluded(step.if, reason)) return [];
    return { name: step.name, isApproved: phase === "Succeeded", hasOutputs: gate.outputs.size > 0 };
  });
}
