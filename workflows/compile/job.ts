import { invalid } from "#api/validation/rule.ts";
import type { Work } from "#util/work.ts";
import type { NeededJob } from "../expressions/contexts.ts";
import { declaredTypes, jobScopes } from "../expressions/scopes.ts";
import type { Workflow } from "../jobs/kind.ts";
import { compileJobWork, fixedOutputs } from "../jobs/kinds.ts";
import type { PlainJob } from "../plain/model.ts";
import type { JobPlan } from "../plan.ts";
import { onlyImported } from "../steps/github.ts";
import type { Uses } from "../templates/uses.ts";
import { compileCommon } from "./common.ts";
import { compileConcurrency } from "./concurrency.ts";
import { type FieldError, listOf, under } from "./field-error.ts";
import { ancestorsOf } from "./graph.ts";
import { knownSteps } from "./steps.ts";
import { booleanKeys, compileStrategy, matrixKeys } from "./strategy.ts";
import { compileEnv, compileTexts } from "./texts.ts";

type Result<Plan> = { readonly plan: Plan; readonly errors: readonly FieldError[] };

/** Compiles one job. If there are errors, the plan is incomplete. */
export function* compileJob(id: string, job: PlainJob, workflow: Workflow): Work<Result<JobPlan>> {
  const { graph, jobs, compileOptions, uses } = workflow;
  const path = under(compileOptions.path, "jobs", id);
  const needs = graph.needs.get(id) ?? [];
  const variables = [...new Set([...workflow.variables, ...Object.keys(job.env ?? {})])];
  const options = {
    job: id,
    jobs: Object.keys(jobs),
    needs: needs.map((need) => neededJob(need, jobs[need], uses)),
    inputs: workflow.inputs,
    steps: knownSteps(job.steps ?? [], uses),
    variables,
  };
  const types = declaredTypes(workflow.declaredInputs, compileOptions);
  const before = jobScopes({ ...options, matrix: undefined, types });
  const strategy =
    job.strategy &&
    compileStrategy(id, job.strategy, before.strategy, { ...compileOptions, path: under(path, "strategy") });
  const instanceTypes = types && { ...types, booleanMatrixKeys: booleanKeys(job.strategy?.matrix) };
  const scopes =
    strategy === undefined ? before : jobScopes({ ...options, matrix: { keys: strategy.keys }, types: instanceTypes });

  const { common, errors: commonErrors } = compileCommon(
    "job",
    job,
    { condition: scopes.condition, rest: scopes.head },
    path,
  );
  const { env, errors: envErrors } = compileEnv(job.env, () => scopes.head, under(path, "env"));
  const { work, errors: workErrors } = yield* compileJobWork(job, { id, path, scopes, workflow });
  const { texts: outputs, errors: outputErrors } = compileTexts(job.outputs, scopes.outputs, under(path, "outputs"));
  const { errors: groupErrors, ...group } = compileConcurrency(job.concurrency, scopes.head, path);
  const plan: JobPlan = {
    id,
    path,
    needs,
    ancestors: ancestorsOf(id, graph),
    ...(job.undoes && { undoes: job.undoes }),
    ...(job.source && { source: job.source }),
    ...common,
    ...group,
    env,
    outputs,
    ...(strategy?.strategy === undefined ? {} : { strategy: strategy.strategy }),
    work,
  };
  const errors = [
    ...(job.github === undefined ? [] : [onlyImported(under(path, "github"))]),
    ...(strategy?.errors ?? []),
    ...undoesErrors(plan),
    ...commonErrors,
    ...groupErrors,
    ...envErrors,
    ...workErrors,
    ...outputErrors,
  ];
  return { plan, errors };
}

function undoesErrors({ id, path, ancestors, undoes = [] }: JobPlan): FieldError[] {
  const advice = `Add that job to needs, or name one of the job's dependencies: ${listOf(ancestors)}.`;
  return undoes.flatMap((other, index) =>
    ancestors.includes(other)
      ? []
      : invalid(under(path, "undoes", index), `job "${id}" does not depend on a job "${other}"`, advice),
  );
}

/** Describes a job as the expressions of other jobs see it. */
export function neededJob(id: string, job: PlainJob | undefined, uses: Uses): NeededJob {
  const matrix = job?.strategy && { keys: matrixKeys(job.strategy.matrix) };
  return { id, outputs: outputNames(job, uses), ...(matrix && { matrix }) };
}

function outputNames(job: PlainJob | undefined, uses: Uses): NeededJob["outputs"] {
  const outputs = job === undefined ? [] : fixedOutputs(job);
  if (outputs.length > 0) return outputs;
  if (job?.uses === undefined) return Object.keys(job?.outputs ?? {});

  const used = uses.workflow(job.uses);
  return used.kind === "plan" ? [...used.plan.outputs.keys()] : undefined;
}
