import { WorkflowSpec } from "#api/kinds/workflow.ts";
import { boundOf } from "#api/schema/kind.ts";
import { checkDuration } from "#api/validation/duration.ts";
import { invalid, tooLong } from "#api/validation/rule.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import { finish, type Work } from "#util/work.ts";
import { artifactDeclarations, compileArtifactOutputs } from "../artifacts/passed-artifacts.ts";
import { compileTemplate, type Template } from "../expressions/compile.ts";
import { limits } from "../expressions/limits.ts";
import { declaredTypes, type Scope, workflowScopes } from "../expressions/scopes.ts";
import { unclearWorkErrors } from "../gates/unclear-work.ts";
import { withSourceJob } from "../git/compile.ts";
import { compileInputs } from "../inputs/inputs.ts";
import { plainJobs } from "../plain/jobs.ts";
import { plainTriggers } from "../plain/triggers.ts";
import {
  type Compiled,
  type CompileOptions,
  gateOf,
  type JobPlan,
  type StepPlan,
  stepsOf,
  type WorkflowPlan,
} from "../plan.ts";
import { withSizeLimits } from "../runs/run-size.ts";
import { scheduleErrors } from "../schedules/scheduled-run.ts";
import { jobInstallErrors } from "../source/install.ts";
import { compileSource, jobSourceErrors } from "../source/source.ts";
import { stepKind } from "../steps/kinds.ts";
import { createUsesResolver } from "../templates/follow-uses.ts";
import type { Uses } from "../templates/uses.ts";
import { valueFromErrors } from "../value-from/expression-errors.ts";
import { withMaskedKeys } from "../value-from/references.ts";
import { compileWebhook } from "../webhooks/trigger.ts";
import { compileConcurrency } from "./concurrency.ts";
import { compileDialect } from "./dialects.ts";
import { type FieldError, under } from "./field-error.ts";
import { buildGraph } from "./graph.ts";
import { checkIdentifiers } from "./identifiers.ts";
import { compileJob, neededJob } from "./job.ts";
import { compileEnv, compileOutputs } from "./texts.ts";

export type { Compiled, CompileOptions, JobPlan, WorkflowPlan } from "../plan.ts";
export { compileAction, compilingAction } from "./action.ts";

/** The maximum number of jobs in a workflow. */
export const maxJobs = boundOf(WorkflowSpec.properties.jobs);

type Spec = WorkflowSpec;

/**
 * Compiles a workflow with everything that it uses, including the graph, ids, artifacts, inputs and expressions.
 * Reports all errors that it finds. Fields that are not implemented yet are checked separately, by `unsupported` in
 * api/.
 */
export function compileWorkflow(spec: Spec, compileOptions: CompileOptions = { path: "spec" }): Compiled<WorkflowPlan> {
  return finish(compilingWorkflow(spec, compileOptions));
}

/** Compiles a workflow incrementally, because 1,000 steps full of expressions would block a server for too long. */
export function compilingWorkflow(
  spec: Spec,
  compileOptions: CompileOptions = { path: "spec" },
): Work<Compiled<WorkflowPlan>> {
  return compile(spec, compileOptions, createUsesResolver(compileOptions, compile));
}

/**
 * Returns the errors of a workflow, for admission. Actions and Workflows that are missing from `where.templates` may be
 * created later, so references to them are assumed to be valid.
 */
export function workflowErrors(spec: Spec, compileOptions: CompileOptions = { path: "spec" }): readonly FieldError[] {
  return finish(findingErrors(spec, compileOptions));
}

/** Finds a workflow's errors incrementally. */
export function* findingErrors(
  spec: Spec,
  compileOptions: CompileOptions = { path: "spec" },
): Work<readonly FieldError[]> {
  const compiled = yield* compile(
    spec,
    compileOptions,
    createUsesResolver(compileOptions, compile, { kind: "unchecked" }),
  );
  return compiled.ok ? [] : compiled.errors;
}

/** Adds the settings that are the same in all dialects. */
function* compile(spec: Spec, compileOptions: CompileOptions, uses: Uses): Work<Compiled<WorkflowPlan>> {
  const { timeout, ttlSecondsAfterFinished } = spec;
  const compiled = yield* compileGraph(spec, compileOptions, uses);
  const errors = [
    ...checkDuration(under(compileOptions.path, "timeout"), timeout),
    ...(compiled.ok ? [] : compiled.errors),
  ];
  if (!compiled.ok || errors.length > 0) return { ok: false, errors };
  return {
    ...compiled,
    plan: { ...withSourceJob(compiled.plan, compileOptions.path), timeout, ttlSecondsAfterFinished },
  };
}

function* compileGraph(spec: Spec, compileOptions: CompileOptions, uses: Uses): Work<Compiled<WorkflowPlan>> {
  const path = under(compileOptions.path, "jobs");
  const ids = Object.keys(spec.jobs);
  if (ids.length === 0 || ids.length > maxJobs) {
    const message = ids.length === 0 ? "there are no jobs" : `there are ${ids.length} jobs`;
    return { ok: false, errors: [invalid(path, message, `Specify 1 to ${maxJobs} jobs.`)] };
  }

  const dialect = compileDialect(spec, compileOptions, uses);
  if (dialect !== undefined) return withSizeLimits(yield* dialect, path);

  const errors: FieldError[] = [];
  const jobs = plainJobs(spec, path, errors);
  const on = plainTriggers(spec, compileOptions.path, errors);
  yield* uses.prepare(jobs);
  const { graph, errors: graphErrors } = buildGraph(jobs, path);
  const idErrors = checkIdentifiers(
    "job",
    ids.map((id) => [id, under(path, id)]),
  );
  const { inputs, errors: inputErrors } = compileInputs(on.inputs, under(compileOptions.path, "inputs"));
  const inputNames = [...inputs.keys()];
  const scopes = workflowScopes(
    inputNames,
    Object.entries(jobs).map(([id, job]) => neededJob(id, job, uses)),
    declaredTypes(inputs, compileOptions),
  );
  const { env, errors: envErrors } = compileEnv(spec.env, () => scopes.env, under(compileOptions.path, "env"));
  const { errors: headErrors, ...head } = compileHead(spec, scopes.head, compileOptions.path);
  errors.push(...inputErrors, ...envErrors, ...headErrors, ...idErrors, ...graphErrors);
  // A run that has started does not use the schedule, which 0.6.0 checked less strictly.
  const schedule = hasFirstRules(compileOptions) ? [] : on.schedule;
  errors.push(
    ...schedule.flatMap((one, at) => scheduleErrors(one, inputs, under(compileOptions.path, "on", "schedule", at))),
  );
  if (on.webhook) compileWebhook(on.webhook, inputs, compileOptions.path, errors);

  const source = compileSource(spec, compileOptions.path, errors);
  const context = {
    jobs,
    graph,
    inputs: inputNames,
    declaredInputs: inputs,
    ...artifactDeclarations(inputs, uses),
    variables: [...env.keys()],
    uses,
    compileOptions,
  };
  const plans = new Map<string, JobPlan>();
  for (const id of graph.order) {
    const job = jobs[id];
    if (job === undefined) continue;

    const { plan, errors: problems } = yield* compileJob(id, job, context);
    errors.push(...problems, ...jobSourceErrors(source, plan), ...jobInstallErrors({ source }, plan));
    errors.push(...valueFromErrors({ ...plan, steps: stepsOf(plan) }, plan.path, env));
    plans.set(id, withMaskedKeys(plan, env, errors));
  }

  if (!hasFirstRules(compileOptions)) errors.push(...unclearWorkErrors({ jobs, plans, path }));

  const { texts: outputs, errors: outputErrors } = compileOutputs(
    on.outputs,
    scopes.outputs,
    under(compileOptions.path, "outputs"),
  );
  errors.push(...outputErrors);
  const artifactOutputs = compileArtifactOutputs(on.artifactOutputs, {
    sources: context,
    scope: scopes.outputs,
    path: under(compileOptions.path, "outputs"),
    errors,
  });
  const count = [...plans.values()].reduce((sum, plan) => sum + expressionsOf(plan), 0);
  if (count > limits.expressionsInWorkflow) {
    const message = `there are ${count} expressions, but the limit is ${limits.expressionsInWorkflow}`;
    errors.push(tooLong(path, message, "Split the workflow."));
  }

  return errors.length > 0
    ? { ok: false, errors }
    : withSizeLimits(
        { ok: true, plan: { order: graph.order, jobs: plans, env, inputs, outputs, artifactOutputs, source, ...head } },
        path,
      );
}

/** Compiles the fields that apply to the whole run. */
function compileHead(spec: Spec, scope: Scope, path: string) {
  const group = compileConcurrency(spec.concurrency, scope, path);
  const key = spec["run-name"] === undefined ? "name" : "run-name";
  if (spec[key] === undefined) return group;

  const { template, errors } = compileTemplate(spec[key], scope, under(path, key));
  return { ...group, runName: template, errors: [...group.errors, ...errors] };
}

function expressionsOf({ work, outputs, env, ...job }: JobPlan): number {
  const templates = [...stepsOf({ work }).flatMap(templatesOfStep), ...outputs.values(), ...env.values()];
  return templates.reduce((sum, { expressions }) => sum + expressions.length, job.if === undefined ? 0 : 1);
}

function templatesOfStep({ env, work }: StepPlan): Template[] {
  // The fields of a gate itself have never been counted.
  const own = gateOf({ work }) === undefined ? stepKind(work).templates(work) : [];
  return [...env.values(), ...own];
}
