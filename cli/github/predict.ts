/** Predicts what the controller does with each job, with the controller's own rules, assuming that no job fails. */

import { conditionSource, evaluateIf, expressionsIn, parseSource } from "#add-ons/github/expression.ts";
import { callArguments } from "#add-ons/github/plan/call.ts";
import { withDialect } from "#add-ons/github/plan/dialect.ts";
import { isKnownEarly, mayHold } from "#add-ons/github/plan/early.ts";
import { checkEnvironment, environmentNameOf } from "#add-ons/github/plan/environment.ts";
import { excludedByFilter, noRunnerMessage, placementOf } from "#add-ons/github/plan/placement.ts";
import { type GithubValues, githubValues } from "#add-ons/github/plan/run-values.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { errorMessage } from "#util/error-message.ts";
import { isObject } from "#util/json.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { listed, type YamlMap } from "#workflows/compile/written-values.ts";
import { callsStatusFunction, usageOf } from "#workflows/expressions/usage.ts";
import { inputsOfRun } from "#workflows/inputs/run-inputs.ts";
import { instancesOf } from "#workflows/matrix/matrix.ts";
import type { JobPlan, Templates } from "#workflows/plan.ts";
import { selectionOf, whyNotSelected } from "#workflows/reuse/selection.ts";
import { member } from "../manifests/members.ts";

/** `may run` means that the outcome depends on the outputs or results of other jobs. */
export type Outcome = "runs" | "may run" | "is skipped" | "is left out" | "fails";

/** The prediction for a job or a matrix instance. */
export interface Prediction {
  readonly job: string;
  /** The values of the instance, or `unknown` if the matrix depends on other jobs. */
  readonly matrix?: YamlMap | "unknown";
  readonly outcome: Outcome;
  readonly reason?: string;
  readonly runtime?: string;
  readonly steps?: readonly { readonly name: string; readonly isSkipped: boolean }[];
  /** The jobs of the workflow that this job calls. */
  readonly called?: readonly Prediction[];
}

interface Scope {
  readonly run: WorkflowRun;
  readonly templates: Templates;
  /** The contexts whose values are known only when the workflow runs. */
  readonly unknown: readonly string[];
}

type GithubScope = Scope & { readonly values: GithubValues };

/** Returns the jobs in dependency order, or no jobs if the Workflow is invalid. */
export const predict = (run: WorkflowRun, templates: Templates): Prediction[] =>
  predictRun({ run, templates, unknown: ["needs", "strategy"] });

function predictRun(scope: Scope): Prediction[] {
  const { run, templates } = scope;
  const { workflowRef, jobs = {} } = run.spec;
  const spec = workflowRef === undefined ? { jobs } : templates.workflow(workflowRef.name);
  const compiled = spec && compileWorkflow(spec, { path: "spec", templates });
  if (spec === undefined || !compiled?.ok) return [];

  const { plan } = compiled;
  const inputs = inputsOfRun(plan.inputs, run);
  const values = plan.github && githubValues(run, inputs.ok ? inputs.values : {}, plan, plan.github);
  const predictions: Prediction[] = [];
  for (const job of plan.order.flatMap((id) => plan.jobs.get(id) ?? [])) {
    const jobSpec = spec.jobs[job.id] ?? {};
    const needs = job.needs.map((id) => ({
      id,
      outcome: outcomeOf(predictions.filter((prediction) => prediction.job === id)),
    }));
    const reason = whyNotSelected(selectionOf(plan, run.spec, job, values && withDialect(run, values).dialect));
    if (reason !== undefined) predictions.push({ job: job.id, outcome: "is left out", reason });
    else if (values) predictions.push(...predictGithub(job, jobSpec, needs, { ...scope, values }));
    else predictions.push(predictNative(job, jobSpec, needs));
  }

  return predictions;
}

type Needs = readonly { readonly id: string; readonly outcome: Outcome }[];

const outcomeOf = (instances: readonly Prediction[]): Outcome =>
  (["fails", "runs", "may run"] as const).find((one) => instances.some(({ outcome }) => outcome === one)) ??
  "is skipped";

function predictNative({ id }: JobPlan, { if: condition, steps = [] }: JobSpec, needs: Needs): Prediction {
  const isCertain = condition === undefined && needs.every(({ outcome }) => outcome === "runs");
  const names = steps.map(({ name, id: step, uses }, index) => name ?? step ?? uses ?? `step ${index + 1}`);
  return { job: id, outcome: isCertain ? "runs" : "may run", steps: names.map((name) => ({ name, isSkipped: false })) };
}

const isKnown = (trees: ReturnType<typeof expressionsIn>, { unknown }: Scope): boolean =>
  trees.every(
    (tree) => isKnownEarly(tree) && usageOf(tree).paths.every(([context = ""]) => !unknown.includes(context)),
  );

function predictGithub(job: JobPlan, jobSpec: JobSpec, needs: Needs, scope: GithubScope): Prediction[] {
  const { id, strategy, github: form = {} } = job;
  const { values } = scope;
  const only = (outcome: Outcome, reason: string): Prediction[] => [{ job: id, outcome, reason }];

  try {
    const condition = String(jobSpec.if ?? "");
    const tree = parseSource(conditionSource(condition));
    const missing = needs.find(({ outcome }) => outcome !== "runs" && outcome !== "may run");
    if (missing && job.if?.asksStatus !== true)
      return only("is skipped", `it needs ${missing.id}, which ${missing.outcome}`);

    const isDecided =
      isKnown([tree], scope) && (!callsStatusFunction(tree) || needs.every(({ outcome }) => outcome === "runs"));
    if (isDecided && !evaluateIf(condition, { contexts: { ...values } })) return only("is skipped", "`if` is false");

    const outcome = isDecided && needs.every((need) => need.outcome !== "may run") ? "runs" : "may run";
    if (strategy === undefined) return [predictInstance(job, jobSpec, outcome, undefined, scope)];
    if (!isKnown(expressionsIn(form.strategy), scope)) return [{ job: id, outcome: "may run", matrix: "unknown" }];

    const matrix = instancesOf(id, strategy.matrix, { ...values });
    if (!matrix.ok) return only("fails", `matrix: ${matrix.message}`);
    return matrix.instances.map((instance) => predictInstance(job, jobSpec, outcome, instance.values, scope));
  } catch (error) {
    return only("fails", errorMessage(error));
  }
}

function predictInstance(
  job: JobPlan,
  { uses, steps = [] }: JobSpec,
  outcome: Outcome,
  matrix: YamlMap | undefined,
  scope: GithubScope,
): Prediction {
  const { githubRun } = scope.values;
  const { github: form = {} } = job;
  const contexts = { ...scope.values, ...(matrix && { matrix }) };
  const head = { job: job.id, ...(matrix && { matrix }) };
  const excluded = excludedByFilter(matrix ?? {}, githubRun.settings);
  if (excluded !== undefined) return { ...head, outcome: "is left out", reason: excluded };
  if (uses !== undefined) {
    const spec = { workflowRef: { name: uses }, ...callArguments(job, githubRun, contexts) };
    const unknown = ["needs", "strategy", ...(isKnown(expressionsIn(form.with), scope) ? [] : ["inputs"])];
    return {
      ...head,
      outcome,
      called: predictRun({ ...scope, run: { ...scope.run, spec }, unknown }),
    };
  }

  const isPlaced = isKnown(expressionsIn([form["runs-on"], form.container]), scope);
  const placement = isPlaced ? placementOf(form, githubRun.settings, { contexts }) : undefined;
  if (placement && placement.runtime === undefined)
    return { ...head, outcome: "is left out", reason: noRunnerMessage(placement.labels) };

  const isNamed = isKnown(expressionsIn(environmentNameOf(form)), scope);
  const rejection = isNamed ? checkEnvironment(form, githubRun.settings, { contexts }) : undefined;
  if (rejection !== undefined) return { ...head, outcome: "fails", reason: rejection.message };

  const predicted = steps.map(({ id = "", github }) => {
    const step = member(github, "step");
    const tree = parseSource(conditionSource(isObject(step) ? String(step.if ?? "") : ""));
    const isSkipped =
      !usageOf(tree).paths.some(([context = ""]) => scope.unknown.includes(context)) && !mayHold(tree, { contexts });
    const [name = id] = listed(member(step, "name") ?? member(step, "uses") ?? member(step, "run"));
    return { name: name.trim().replace(/\n.*/s, " ..."), isSkipped };
  });
  return { ...head, outcome, steps: predicted, ...(placement?.runtime && { runtime: placement.runtime }) };
}
