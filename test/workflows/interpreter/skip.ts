/** Follows "Details of a Skip" in docs/reference/workflow-rules.md. */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Program } from "../generator/program.ts";
import type { SkipSpec } from "../generator/retry.ts";
import { hasStatusFunction } from "./expressions.ts";
import { jobStatus } from "./jobs.ts";
import { applyRetry, hasGate, lacksKeptArtifact } from "./retry.ts";
import {
  conclusionOf,
  dependenciesOf,
  instanceKey,
  isUnfinished,
  type JobResult,
  newRunState,
  required,
  type StoredRun,
} from "./state.ts";
import { declarationsOf } from "./values.ts";

export const outputNames = (job: JobSpec, called: WorkflowSpec | undefined): string[] =>
  called
    ? Object.entries(declarationsOf(called).outputs ?? {}).flatMap(([name, { from }]) => (from ? [] : name))
    : Object.keys(job.outputs ?? {});

/** Returns the state in which the next attempt starts, or undefined if the Skip is rejected. */
export function applySkip(
  program: Program,
  old: StoredRun,
  skip: SkipSpec,
  applied: Set<string>,
): StoredRun | undefined {
  const { workflow, inputs, scheduledTime, attempts } = old;
  const { nodeFieldSelector, outputParameters: outputs = {} } = skip;
  const [, id = "", index] = nodeFieldSelector.split(/[=.]/);
  const job = required(workflow.jobs[id]);
  const { instances } = required(old.jobs.get(id));
  const selected = membersOf(old, id).filter(
    (member, at) =>
      (index === undefined || (instances && at === Number(index))) &&
      ["failure", "cancelled"].includes(conclusionOf(member)) &&
      !member.isFailFastVictim,
  );
  if (selected.length === 0) return undefined;
  const isBlocked = (each: string) =>
    (each === id ? selected : membersOf(old, each).filter(isUnfinished)).some((member) =>
      hasBlockingGate(program, old, each, member),
    );
  if ([id, ...dependenciesOf(workflow, id)].some(isBlocked)) {
    applied.add("Skip: does not pass a gate");
    return undefined;
  }
  if (!instances && outputNames(job, program.workflows[job.uses ?? ""]).some((name) => !(name in outputs)))
    return undefined;

  const hasChangedInputs = old.hasChangedInputs || Object.keys(outputs).length > 0;
  const next = {
    ...newRunState(workflow, inputs, scheduledTime),
    attempt: old.attempt + 1,
    attempts: new Map(attempts),
    hasChangedInputs,
  };
  const skipped: JobResult = { phase: "Skipped", isTolerated: true, outputs };
  for (const [other, result] of old.jobs)
    if (other !== id && !dependenciesOf(workflow, other).includes(id)) next.jobs.set(other, result);
  if (instances) next.startedMatrices.add(id);
  else next.jobs.set(id, skipped);
  if (!instances && attempts.has(id)) next.attempts.set(id, required(attempts.get(id)) + 1);
  for (const instance of instances ?? []) {
    const { matrix = {}, called, isFailFastVictim } = instance;
    const key = instanceKey(id, matrix);
    if (!isFailFastVictim) next.keptInstances.set(key, selected.includes(instance) ? { ...skipped, matrix } : instance);
    else if (called)
      next.continuedCalls.set(key, { last: called, next: required(applyRetry(program, called, {}, applied, true)) });
  }
  if (lacksKeptArtifact(old, next)) return undefined;
  applied.add(instances ? "Skip: skips an instance" : "Skip: skips a job");
  return next;
}

function membersOf({ jobs }: StoredRun, id: string): readonly JobResult[] {
  const result = required(jobs.get(id));
  return result.instances ?? [result];
}

/** A gate blocks the Skip, unless it has opened and has no outputs, or a condition without a status function excluded it. */
function hasBlockingGate(program: Program, run: StoredRun, id: string, result: JobResult): boolean {
  const job = required(run.workflow.jobs[id]);
  const { called, steps = {} } = result;
  const isExcluded = (condition: JobSpec["if"], member: JobResult | undefined) =>
    member?.phase === "Skipped" && !member.isInterrupted && !hasStatusFunction(condition);
  if (!hasGate(program, job) || (isExcluded(job.if, result) && jobStatus(run, id, false).success)) return false;
  if (called)
    return [...called.jobs.keys()].some((inner) =>
      membersOf(called, inner).some((member) => hasBlockingGate(program, called, inner, member)),
    );
  const results = job.steps?.map((step) => steps[step.id ?? ""]) ?? [];
  const followsFailure = (index: number) => results.slice(0, index).some((step) => step && isUnfinished(step));
  const blocks = ({ suspend, if: condition }: StepSpec, index: number) => {
    if (!suspend || (!suspend.outputs && results[index]?.phase === "Succeeded")) return false;
    return followsFailure(index) || !isExcluded(condition, results[index]);
  };
  return job.steps?.some(blocks) ?? true;
}
