/**
 * Follows "Work after a gate" in docs/reference/workflow-rules.md, for conditions that consist of status functions or
 * mention the results of all earlier gates.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Program } from "../generator/program.ts";
import { hasStatusFunction, holds } from "./expressions.ts";
import { isPause } from "./gate.ts";
import { dependenciesOf, needsOf, required } from "./state.ts";

type Part = JobSpec | StepSpec;

/** A step or a job with a status function, after at least one gate that asks a question. */
export interface LaterWork {
  readonly part: Part;
  readonly gates: readonly EarlierGate[];
}

interface EarlierGate {
  /** The ID of the job that contains the gate, if the later work is a job. */
  readonly job?: string;
  /** The expression for its result. */
  readonly result: string;
  readonly condition: JobSpec["if"];
  /** The later job comes first after the gate, and depends on a job with a condition. */
  readonly mayBeSkipped?: boolean;
  /** The gate's job fails after either answer. */
  readonly hidesAnswer?: boolean;
}

const isQuestion = (step: StepSpec | undefined): boolean => step?.suspend !== undefined && !isPause(step.suspend);

export const asks = (program: Program, { uses = "", steps = [] }: JobSpec): boolean =>
  steps.some(isQuestion) || Object.values(program.workflows[uses]?.jobs ?? {}).some((job) => asks(program, job));

function endsWithQuestion(program: Program, { uses = "", steps = [] }: JobSpec): boolean {
  const called = Object.entries(program.workflows[uses]?.jobs ?? {});
  const isLast = (id: string) => !called.some(([, other]) => needsOf(other).includes(id));
  return isQuestion(steps.at(-1)) || called.some(([id, job]) => isLast(id) && endsWithQuestion(program, job));
}

/** Whether a gate can ask after a failure, and no later work in its job or called Workflow depends on the answer. */
function hidesAnswer(program: Program, { uses = "", steps = [] }: JobSpec): boolean {
  const called = Object.entries(program.workflows[uses]?.jobs ?? {});
  const stepHides = (gate: StepSpec, index: number) =>
    isQuestion(gate) && isAnswerUnused(gate, `steps.${gate.id}.`, steps.slice(index + 1));
  function jobHides([id, job]: [string, JobSpec]): boolean {
    const dependents = called.map(([, other]) => other).filter((other) => needsOf(other).includes(id));
    return endsWithQuestion(program, job) && isAnswerUnused(job, `needs.${id}.`, dependents);
  }

  return steps.some(stepHides) || called.some(jobHides) || called.some(([, job]) => hidesAnswer(program, job));
}

/** @param reference begins each expression that reads the gate's result */
function isAnswerUnused(gate: Part, reference: string, later: readonly Part[]): boolean {
  const usesAnswer = (part: Part) =>
    hasStatusFunction(part.if) ? `${part.if}`.includes(reference) : canAskAfter(gate.if, false);
  return canAskAfter(gate.if, true) && !later.some(usesAnswer);
}

export const workflowsOf = ({ run, workflows }: Program): WorkflowSpec[] => [
  { jobs: run.jobs ?? {} },
  ...Object.values(workflows),
];

export function laterWork(program: Program): LaterWork[] {
  const all = workflowsOf(program).flatMap((workflow) =>
    Object.entries(workflow.jobs).flatMap(([id, job]) => [
      { part: job, gates: gatesBeforeJob(program, workflow, id) },
      ...laterSteps(job.steps ?? []),
    ]),
  );
  return all.filter(({ part, gates }) => gates.length > 0 && hasStatusFunction(part.if));
}

const laterSteps = (steps: readonly StepSpec[]): LaterWork[] =>
  steps.flatMap((part, index) => {
    const gates = steps.slice(0, index).filter(isQuestion);
    if (part.suspend) return [];
    return { part, gates: gates.map((gate) => ({ result: `steps.${gate.id}.outcome`, condition: gate.if })) };
  });

function gatesBeforeJob(program: Program, workflow: WorkflowSpec, id: string): EarlierGate[] {
  const earlier = [...new Set(dependenciesOf(workflow, id))];
  const hasOptionalJob = earlier.some((other) => workflow.jobs[other]?.if !== undefined);
  return earlier.flatMap((other) => {
    const job = required(workflow.jobs[other]);
    if (!asks(program, job)) return [];

    const last = job.steps?.at(-1);
    const isFirst = !earlier.some((between) => dependenciesOf(workflow, between).includes(other));
    return {
      job: other,
      result: `needs.${other}.result`,
      condition: isQuestion(last) && hasStatusFunction(last?.if) ? last?.if : job.if,
      mayBeSkipped: isFirst && hasOptionalJob && endsWithQuestion(program, job),
      hidesAnswer: hidesAnswer(program, job),
    };
  });
}

/** Returns the status functions of a generated condition, without the tests of other values. */
export const statusPartOf = (condition: JobSpec["if"]): string =>
  /!?\w+\(\)( (&&|\|\|) !?\w+\(\))?/.exec(`${condition}`)?.[0] ?? "success()";

const isTrueAfter = (condition: string, failure: boolean): boolean =>
  holds(condition, {}, { success: !failure, failure, cancelled: false });

/** A gate's condition can also be true because it mentions an earlier rejection. */
const canAskAfter = (condition: JobSpec["if"], failure: boolean): boolean =>
  `${condition}`.includes(" || needs.") || isTrueAfter(statusPartOf(condition), failure);

export function isUnclear({ part, gates }: LaterWork): boolean {
  const condition = statusPartOf(part.if);
  return gates.some((gate) => {
    if (`${part.if}`.includes(gate.result)) return false;

    const asksAfter = [false, true].filter(
      (failure) => (failure && gate.hidesAnswer) || canAskAfter(gate.condition, failure),
    );
    const runsIfApproved = asksAfter.some((failure) => isTrueAfter(condition, failure));
    if (!runsIfApproved || !isTrueAfter(condition, true)) return false;
    return condition !== "always()" || asksAfter.length === 2 || (gate.mayBeSkipped && asksAfter.includes(false));
  });
}

export const toleratesRejection = (program: Program, job: JobSpec): boolean =>
  Boolean(job["continue-on-error"]) && asks(program, job);

/** Whether the compiler rejects a program, because some work could run without an approval. */
export const hasUnclearWork = (program: Program): boolean =>
  laterWork(program).some(isUnclear) ||
  workflowsOf(program).some(({ jobs }) => Object.values(jobs).some((job) => toleratesRejection(program, job)));
