/**
 * Compiles a stored GitHub workflow. krt has validated the file, so the errors here are about a Workflow that was
 * edited later.
 */

import { repositoryId } from "#api/github/repository.ts";
import type { WorkflowGithub } from "#api/kinds/github.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { forbidden, invalid, required, tooLong } from "#api/validation/rule.ts";
import type { Work } from "#util/work.ts";
import { type FieldError, under } from "#workflows/compile/field-error.ts";
import { ancestorsOf, buildGraph } from "#workflows/compile/graph.ts";
import { checkIdentifiers } from "#workflows/compile/identifiers.ts";
import { limits } from "#workflows/expressions/limits.ts";
import { compileInputs } from "#workflows/inputs/inputs.ts";
import { ConditionForm, JobForm, StepForm, WorkflowForm } from "#workflows/plain/github-forms.ts";
import { completeStep, type ListedStep, listSteps, maxWrittenSteps, setupStep } from "#workflows/plain/github-steps.ts";
import { plainJobs } from "#workflows/plain/jobs.ts";
import { hasForm } from "#workflows/plain/model.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import {
  type Compiled,
  type CompileOptions,
  type ConcurrencyPlan,
  hasGate,
  type JobPlan,
  type StepPlan,
  type WorkflowPlan,
} from "#workflows/plan.ts";
import { scheduleErrors } from "#workflows/schedules/scheduled-run.ts";
import { checkUsedName } from "#workflows/templates/used-name.ts";
import { type Uses, useErrors } from "#workflows/templates/uses.ts";
import { compileWebhook } from "#workflows/webhooks/trigger.ts";
import { expressionsIn, GithubExpressionError } from "../expression.ts";
import { withDialect } from "./dialect.ts";
import { isKnownEarly, mayHold } from "./early.ts";
import { type GithubValues, githubValues } from "./run-values.ts";
import { strategyOf } from "./strategy.ts";
import { conditionOf, flagOf, templateOf } from "./templates.ts";

type Errors = FieldError[];

export function* compileGithub(
  spec: WorkflowSpec,
  github: WorkflowGithub,
  { path }: CompileOptions,
  uses: Uses,
): Work<Compiled<WorkflowPlan>> {
  const errors = unusedFields(spec, ["env", "defaults", "concurrency", "run-name"], path, "github.workflow");
  if (spec.source !== undefined) {
    errors.push(forbidden(under(path, "source"), "a GitHub workflow cannot have a source", "Use actions/checkout."));
  }

  const jobsPath = under(path, "jobs");
  const count = JSON.stringify([spec.jobs, github.workflow]).split("${{").length - 1;
  if (count > limits.expressionsInWorkflow) {
    const message = `there are ${count} expressions, but the limit is ${limits.expressionsInWorkflow}`;
    return { ok: false, errors: [tooLong(jobsPath, message, "Split the workflow.")] };
  }

  const jobs = plainJobs(spec, jobsPath, errors);
  const on = plainTriggers(spec, path, errors);
  yield* uses.prepare(spec.jobs);
  const { graph, errors: graphErrors } = buildGraph(jobs, jobsPath);
  const { inputs, errors: inputErrors } = compileInputs(on.inputs, under(path, "inputs"), { allowAnyName: true });
  if (on.artifactOutputs.size > 0 || inputs.values().some(({ type }) => type === "artifact")) {
    const advice = "Use actions/upload-artifact and actions/download-artifact.";
    errors.push(forbidden(path, "a GitHub workflow cannot have artifact inputs or outputs", advice));
  }

  const ids = graph.order.map((id) => [id, under(jobsPath, id)] as const);
  errors.push(...graphErrors, ...inputErrors, ...checkIdentifiers("job", ids));
  errors.push(...on.schedule.flatMap((one, at) => scheduleErrors(one, inputs, under(path, "on", "schedule", at))));
  if (on.webhook) compileWebhook(on.webhook, inputs, path, errors);

  const plans = new Map<string, JobPlan>();
  for (const [id, at] of ids) {
    const job = spec.jobs[id] ?? {};
    const body = yield* compileJob(job, at, uses, errors);
    const needs = graph.needs.get(id) ?? [];
    if (body !== undefined) plans.set(id, { id, path: at, needs, ancestors: ancestorsOf(id, graph), ...body });
  }

  const { workflow = {} } = github;
  const at = under(path, "github", "workflow");
  if (!hasForm(WorkflowForm, workflow, { path: at, errors })) return { ok: false, errors };

  const head = checked(at, errors, () => {
    expressionsIn([workflow, github.callInputs]);
    const { name } = spec;
    const runName = workflow["run-name"]?.trim()
      ? templateOf(workflow["run-name"])
      : name && { text: name, expressions: [] };
    return { ...(runName && { runName }), ...concurrencyOf(workflow) };
  });
  const outputs = checked(under(path, "outputs"), errors, () =>
    Object.entries(on.outputs).map(([name, { value }]) => [name, templateOf(value)] as const),
  );
  if (errors.length > 0) return { ok: false, errors };

  const plan = { order: graph.order, jobs: plans, env: new Map(), inputs, outputs: new Map(outputs), ...head };
  const githubPlan = { ...github, workflow };
  const runValues: WorkflowPlan["runValues"] = (run, providedInputs) =>
    withDialect(run, githubValues(run, providedInputs, plan, githubPlan));
  return { ok: true, plan: { ...plan, github: githubPlan, runValues } };
}

type JobBody = Omit<JobPlan, "id" | "path" | "needs" | "ancestors">;

function* compileJob(job: JobSpec, path: string, uses: Uses, errors: Errors): Work<JobBody | undefined> {
  const knownFields = [
    "name",
    "needs",
    "if",
    "runs-on",
    "uses",
    "steps",
    "github",
    ...(job.steps ? ["isolation"] : []),
  ];
  const others = Object.keys(job).filter((key) => !knownFields.includes(key));
  errors.push(...unusedFields(job, others, path, "the job's github field"));
  const { github: form } = job;
  const at = under(path, "github");
  if (!hasForm(JobForm, form, { path: at, errors })) return undefined;

  const work =
    job.uses === undefined ? yield* compileSteps(job, path, errors) : compileCall(job.uses, path, uses, errors);
  const { if: written } = job;
  const ofCondition = { path: under(path, "if"), errors };
  const condition = checked(ofCondition.path, errors, () =>
    written !== undefined && hasForm(ConditionForm, written, ofCondition) ? { if: conditionOf(written) } : {},
  );
  return checked(at, errors, () => {
    expressionsIn(form);
    const output = (name: string) => `\${{ steps['${completeStep}'].outputs['${name.replaceAll("'", "''")}'] }}`;
    return {
      ...condition,
      ...concurrencyOf(form),
      ...strategyOf(form),
      env: new Map(),
      outputs: new Map(Object.keys(form.outputs ?? {}).map((name) => [name, templateOf(output(name))])),
      continueOnError: flagOf(form["continue-on-error"]),
      work,
      github: form,
    };
  });
}

function compileCall(workflow: string, path: string, uses: Uses, errors: Errors): JobPlan["work"] {
  const at = under(path, "uses");
  const invalidName = checkUsedName("Workflow", workflow, at);
  const used = invalidName.length > 0 ? undefined : uses.workflow(workflow);
  errors.push(...(used === undefined ? invalidName : useErrors(used, at)));
  const plan = used?.kind === "plan" ? used.plan : undefined;
  const isGated = plan?.jobs.values().some(hasGate);
  return { kind: "workflow", workflow, with: new Map(), ...(plan && { plan }), ...(isGated && { hasGate: true }) };
}

function* compileSteps(job: JobSpec, path: string, errors: Errors): Work<JobPlan["work"]> {
  const written = job.steps ?? [];
  if (written.length > maxWrittenSteps) {
    const message = `there are ${written.length} steps, but the limit is ${maxWrittenSteps}`;
    errors.push(invalid(under(path, "steps"), message, "Split the job."));
  }

  for (const [index, step] of written.entries()) {
    const at = under(path, "steps", index);
    const others = Object.keys(step).filter((key) => !["id", "name", "github"].includes(key));
    errors.push(...unusedFields(step, others, at, "the step's github.step"));
    if (step.id === undefined) errors.push(required(under(at, "id"), "the step has no ID", "Give it a unique ID."));

    hasForm(StepForm, step.github, { path: under(at, "github"), errors });
  }

  const listed = listSteps(job).map((step) => ({
    step,
    at: "index" in step ? under(path, "steps", step.index) : path,
  }));
  errors.push(
    ...checkIdentifiers(
      "step",
      listed.map(({ step, at }) => [step.name, at]),
    ),
  );
  const steps: StepPlan[] = [];
  for (const [index, { step, at }] of listed.entries()) {
    const conditions = checked(under(at, "github"), errors, () => conditionsOf(step)) ?? { continueOnError: false };
    const work = { kind: "github" as const, step };
    steps.push({ name: step.name, index, path: at, env: new Map(), artifacts: [], work, ...conditions });
    yield;
  }

  const { isolation, "runs-on": text = "" } = job;
  return { kind: "steps", runsOn: { text, expressions: [] }, ...(isolation && { isolation }), steps };
}

/** The controller only skips a step that is certain to be skipped. The step runner makes the final decision. */
function conditionsOf(listed: ListedStep): Pick<StepPlan, "if" | "continueOnError"> {
  const after = (step: string, test: string) => ({
    if: { ...conditionOf(`steps['${step}'].outcome ${test}`), asksStatus: true },
    continueOnError: false,
  });
  switch (listed.phase) {
    case "setup":
      return { continueOnError: false };
    case "pre":
    case "complete":
      return after(setupStep, "== 'success'");
    case "post":
      return after(listed.key, "!= 'skipped'");
    case "main": {
      const { if: condition, ...step } = listed.form.step;
      expressionsIn(step);
      const flag = flagOf(step["continue-on-error"]);
      return {
        ...(condition !== undefined && { if: conditionOf(condition, mayHold) }),
        continueOnError: typeof flag === "boolean" || isKnownEarly(flag.expression.tree) ? flag : false,
      };
    }
  }
}

function concurrencyOf({ concurrency }: Pick<JobForm, "concurrency">): { concurrency?: ConcurrencyPlan } {
  if (concurrency === undefined) return {};

  const { group, queue, ...rest } = typeof concurrency === "string" ? { group: concurrency } : concurrency;
  return {
    concurrency: {
      group: templateOf(group),
      repository: (values) => repositoryId((values as Partial<GithubValues>).githubRun?.settings),
      cancelInProgress: flagOf(rest["cancel-in-progress"]),
      ...(queue !== undefined && { queue: templateOf(queue) }),
    },
  };
}

/** Turns an invalid expression into an error for the field. */
function checked<T>(path: string, errors: Errors, compile: () => T): T | undefined {
  try {
    return compile();
  } catch (error) {
    if (!(error instanceof GithubExpressionError)) throw error;

    errors.push(invalid(path, error.message, "Correct the expression."));
    return undefined;
  }
}

const unusedFields = (spec: object, fields: readonly string[], path: string, instead: string): Errors =>
  fields
    .filter((field) => Reflect.get(spec, field) !== undefined)
    .map((field) =>
      forbidden(
        under(path, field),
        `a Workflow that was imported from GitHub cannot have ${field} here`,
        `Remove it, or use the corresponding GitHub key in ${instead}.`,
      ),
    );
