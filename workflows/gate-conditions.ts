/**
 * Finds work that runs although the gate before it was rejected. A rejected gate is a failure, so it satisfies `if: failure()`.
 * Only gates with such a condition are checked, because the same condition after an ordinary gate is usually cleanup.
 */
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { invalid } from "#api/validation/rule.ts";
import { type FieldError, under } from "./field-error.ts";
import { plainJobs } from "./plain/jobs.ts";
import type { PlainJob, PlainStep } from "./plain/model.ts";

type Work = PlainJob | PlainStep;

const maxWarnings = 10;

/** Reads the conditions as text, because a Workflow cannot be compiled until the Actions and Workflows that it uses exist. */
export function rejectedGateWarnings(written: WorkflowSpec["jobs"] = {}): FieldError[] {
  if (!Object.values(written).some(({ steps }) => steps?.some(({ suspend }) => suspend))) return [];
  const jobs = plainJobs({ jobs: written });
  return Object.entries(jobs)
    .flatMap(([id, job]) => [...jobWarnings(id, job, jobs), ...stepWarnings(id, job)])
    .slice(0, maxWarnings);
}

/** Returns the warnings in the form for admission, which allows only one line for each. */
export const rejectedGateMessages = (jobs: WorkflowSpec["jobs"] | undefined): string[] =>
  rejectedGateWarnings(jobs).map(({ path, message }) => `${path}: ${message}`);

/** A gate is meant to guard the next step, and the steps after it that have the same condition as the gate. */
function stepWarnings(id: string, { steps = [] }: PlainJob): FieldError[] {
  const warnings: FieldError[] = [];
  let gate: PlainStep | undefined;
  for (const [index, step] of steps.entries()) {
    if (gate !== undefined) {
      const isGuarded = steps[index - 1] === gate || conditionOf(step) === conditionOf(gate);
      if (isGuarded && runsAfterFailure(step) && !reads(step, gate.name))
        warnings.push(warning(under("spec.jobs", id, ...step.origin), step, gate, `steps.${gate.name}.outcome`));
      else gate = undefined;
    }
    if (step.suspend !== undefined && runsAfterFailure(step)) gate = step;
  }
  return warnings;
}

/** A gate at the end of a job is meant to guard the jobs that need that job. */
function jobWarnings(id: string, job: PlainJob, jobs: Readonly<Record<string, PlainJob>>): FieldError[] {
  if (!runsAfterFailure(job)) return [];
  return job.needs.flatMap((neededId) => {
    const needed = jobs[neededId];
    const gate = needed?.steps?.at(-1);
    if (gate?.suspend === undefined || !runsAfterFailure(needed) || reads(job, neededId)) return [];
    return [warning(under("spec.jobs", id), job, gate, `needs.${neededId}.result`)];
  });
}

const conditionOf = (work: Work | undefined): string =>
  String(work?.if ?? "")
    .replace(/\s+/g, " ")
    .trim()
    .replace(/^\$\{\{ ?| ?\}\}$/g, "");

function runsAfterFailure(work: Work | undefined): boolean {
  const condition = conditionOf(work);
  return /\b(?:failure|always)\(|! ?(?:cancelled|success)\(/i.test(condition) && !/! ?failure\(/i.test(condition);
}

/** Whether a condition reads the result or an output of a step or job. */
function reads(work: Work, name: string): boolean {
  const references = conditionOf(work)
    .toLowerCase()
    .matchAll(/\b(?:steps|needs|jobs)(?:\.|\[')([\w-]+|\*)/g);
  return references.some(([, member]) => member === "*" || member === name.toLowerCase());
}

function warning(path: string, work: Work, gate: PlainStep, result: string): FieldError {
  const condition = conditionOf(work);
  // In YAML, a leading ! starts a tag.
  const operand = /^!|\|\|/.test(condition) ? `(${condition})` : condition;
  return invalid(
    under(path, "if"),
    `this condition is also true if the gate "${gate.name}" is rejected; write if: ${operand} && ${result} == 'success'`,
    "A gate that is rejected or times out counts as a failure.",
  );
}
