/**
 * Follows "Jobs that decide a gate" in docs/concepts/failures.md, for the generator's expressions. "Retries that need
 * more permission" in docs/concepts/workflow-actions.md defines a switch.
 *
 * A job decides a gate if a switch of the gate, also in a called Workflow, or the `if` of a job before the gate reads
 * the job's outputs, result or artifacts. If a switch reads the result of a step, all dependencies of the step's job
 * decide the gate. A later condition that requires, with `&&`, a result of `success` or `failure` is not a switch.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Program } from "../generator/program.ts";
import { hasStatusFunction } from "./expressions.ts";
import { hasGate } from "./retry.ts";
import { dependenciesOf, required } from "./state.ts";

/** Whether a switch in a later job depends on the result of a job. */
export function canSwitchGate(program: Program, workflow: WorkflowSpec, id: string): boolean {
  const comesAfter = (job: string) => dependenciesOf(workflow, job).includes(id);
  function readsResult(reference: string): boolean {
    const [context = "", need = ""] = reference.split(".");
    return ["needs", "jobs"].includes(context) ? need === id || comesAfter(need) : isComputed(reference);
  }

  return Object.keys(workflow.jobs).some(
    (job) => comesAfter(job) && switchReferences(program, workflow, job).some(readsResult),
  );
}

const isComputed = (reference: string): boolean => !/^(inputs|run|job)\./.test(reference);

const referencesIn = (values: unknown): string[] =>
  JSON.stringify(values).match(/\b(inputs|needs|jobs|steps|strategy|(?<!\.)matrix)\.[\w-]+/g) ?? [];

/** Returns what the switches in one job read. A matrix value can come from any matrix of the workflow. */
function switchReferences(program: Program, workflow: WorkflowSpec, id: string): string[] {
  const jobOf = (each: string) => required(workflow.jobs[each]);
  const job = jobOf(id);
  const ids = Object.keys(workflow.jobs);
  const gates = ids.filter((each) => hasGate(program, jobOf(each)));
  const canBypass = (gate: string) =>
    dependenciesOf(workflow, id).includes(gate) && (hasStatusFunction(job.if) || jobOf(gate)["continue-on-error"]);

  const references = referencesIn([
    hasGate(program, job) && switchesOfGate(program, job),
    gates.some(canBypass) && [job, ...(job.steps ?? [])].map(laterCondition),
    gates.some((gate) => dependenciesOf(workflow, gate).includes(id)) && ownCondition(job),
  ]);
  const inMatrices = referencesIn(ids.map((each) => jobOf(each).strategy));
  return references.flatMap((reference) => (reference.startsWith("matrix.") ? inMatrices : reference));
}

function switchesOfGate(program: Program, job: JobSpec): unknown {
  const { steps = [] } = job;
  const laterSteps = steps.slice(steps.findIndex(({ suspend }) => suspend) + 1);
  return [
    [job, ...steps.filter(({ suspend }) => suspend)].map((part) => [ownCondition(part), part["continue-on-error"]]),
    job.strategy,
    laterSteps.filter((step) => hasStatusFunction(step.if)).map(laterCondition),
    passedToSwitches(program, job),
  ];
}

function passedToSwitches(program: Program, { uses = "", with: values = {} }: JobSpec): unknown {
  const called = program.workflows[uses];
  const read = Object.keys(called?.jobs ?? {}).flatMap((id) => switchReferences(program, required(called), id));
  return Object.entries(values).filter(([name]) => read.some(isComputed) || read.includes(`inputs.${name}`));
}

/** A gate that asks only after a failure depends on the results before it. */
const ownCondition = (part: JobSpec | StepSpec): string => `${part.if}`.replace(/^\(?failure\(\)/, "steps.any");

/** A later condition may require a result. */
const laterCondition = (part: JobSpec | StepSpec): string =>
  `${part.if}`.replace(/((^| ?&& )\w+\.[\w-]+\.(result|outcome) == '(success|failure)')+$/, "");
