/** Builds the request that the step runner receives for one step of a GitHub job. */

import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { isObject } from "#util/json.ts";
import { clip } from "#util/text.ts";
import type { ArtifactQuery } from "#workflows/artifacts/artifact-uses.ts";
import { minutes } from "#workflows/compile/written-values.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import type { JobForm } from "#workflows/plain/github-forms.ts";
import type { ListedStep } from "#workflows/plain/github-steps.ts";
import { type GithubPlan, type JobPlan, type StepPlan, stepsOf } from "#workflows/plan.ts";
import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { GithubStep, Json, JsonObject, Mapping, StepRequest, StepTask } from "#workflows/step-runner/protocol.ts";
import { outcomeOf, resultOf } from "#workflows/values/values.ts";
import { type EvaluationScope, wholeExpression } from "../expression.ts";
import { evaluateEarly } from "./early.ts";
import { placementOf } from "./placement.ts";
import { writtenValues } from "./provenance.ts";
import type { GithubValues } from "./run-values.ts";
import { githubToken, secretsIn, traceSecrets } from "./secrets.ts";
import { evaluateTitle } from "./title.ts";

/** A step that is ready for the step runner. */
export interface RunnerCall {
  readonly request: StepRequest;
  /** The keys of the workflow Secret that the Run receives. */
  readonly secretKeys: readonly string[];
  readonly timeout?: string | undefined;
  /** Set if the step can download artifacts. `query` is set if the step is `actions/download-artifact` itself. */
  readonly downloads?: { readonly query?: ArtifactQuery };
}

export interface GithubStepInput {
  readonly job: JobPlan;
  /** The ID of the stored job, without the index of a matrix instance. */
  readonly jobId: string;
  readonly step: ListedStep;
  readonly run: GithubValues["githubRun"];
  /** The contexts of the job. */
  readonly contexts: ContextValues;
  readonly statuses: readonly StepStatus[];
  readonly jobStatus: StepRequest["jobStatus"];
}

/** @throws Error if an expression is invalid, or the step exceeds a limit */
export function githubCall(input: GithubStepInput): RunnerCall {
  const { job, step, run, statuses, jobStatus } = input;
  const { plan, settings } = run;
  const form = job.github ?? {};
  const contexts = contextsOf(input);
  const scope = { contexts };
  const cancelled = cancelledBefore(step, stepsOf(job), statuses);
  const interrupted = cancelled && { key: cancelled.key, step: cancelled.form.step };
  const { task, ...rest } = taskOf(step, form, scope, cancelled !== undefined);
  const env = envLayers(input, scope);
  const { labels, image } = placementOf(form, settings, scope);
  // As on GitHub, the default shell in a container is sh.
  const defaults = { ...(image !== "" && { shell: "sh" }), ...plan.workflow.defaults?.run, ...form.defaults?.run };
  const shared = { github: contexts.github, vars: contexts.vars };
  const named = secretsIn([task, interrupted, env, defaults], scope);
  const looksUpCommit = step.phase === "setup" && contexts.github.sha === "";
  const implied = looksUpCommit || mayReadToken(step, job) || interrupted !== undefined ? [githubToken] : [];
  const { sources: secrets, keys } = traceSecrets([...named, ...implied], run.secrets, shared);
  const request: StepRequest = {
    version: 1,
    task,
    ...(interrupted && { interrupted }),
    contexts,
    literal: writtenValues(job, contexts.matrix, run.literalInputs),
    env,
    defaults,
    jobStatus,
    steps: resultsOf(stepsOf(job), statuses),
    secrets,
    ...(plan.origin !== undefined && { origin: plan.origin }),
    labels,
  };
  return { request, secretKeys: keys, ...rest, ...(cancelled?.form.downloads && { downloads: {} }) };
}

/** Returns the title of a step whose turn has come, or undefined if the title has no expressions. */
export function githubTitle(input: GithubStepInput): string | undefined {
  const { job, step, statuses, jobStatus } = input;
  if (!("form" in step)) return undefined;

  const ownContexts = contextsOf(input);
  const steps = resultsOf(stepsOf(job), statuses, ({ outputs = {} }) => ({ outputs }));
  const contexts = { ...ownContexts, steps, job: { ...ownContexts.job, status: jobStatus } };
  const title = evaluateTitle(step.form.step, contexts, envLayers(input, { contexts }));
  return title && clip({ pre: "Pre ", main: "", post: "Post " }[step.phase] + title, 256);
}

function contextsOf({ jobId, run, contexts: values }: GithubStepInput): StepRequest["contexts"] {
  const object = (value: unknown) => (isObject(value) ? value : {}) as JsonObject;
  return {
    github: { ...object(values.github), job: run.idOf(jobId) },
    inputs: object(values.inputs),
    vars: object(values.vars),
    needs: object(values.needs),
    matrix: values.matrix === undefined ? null : object(values.matrix),
    strategy: object(values.strategy),
    job: workflowOfJob(run.plan, object(values.github)),
  };
}

const envLayers = ({ job: { github: form = {} }, run }: GithubStepInput, scope: EvaluationScope): Mapping[] =>
  [escaped(run.settings.env), run.plan.workflow.env, containerEnv(form, scope), form.env].filter(
    (layer) => layer !== undefined,
  );

/**
 * Returns the members of `job` that identify the job's file. In a called workflow, `github` describes the caller's
 * file.
 */
function workflowOfJob({ path, origin }: GithubPlan, github: JsonObject): JsonObject {
  if (path === undefined) return {};

  const { repository = "", ref = "" } = origin ?? github;
  return {
    workflow_ref: `${repository}/${path}@${ref}`,
    // The commit of another repository is not known, but its ref selects the same files in a checkout.
    workflow_sha: origin?.ref ?? github.sha ?? "",
    workflow_repository: repository,
    workflow_file_path: path,
  };
}

/**
 * An action can read `github.token` in its `action.yml`, which only the Pod has. The last step runs leftover post
 * scripts.
 */
function mayReadToken(step: ListedStep, job: JobPlan): boolean {
  if (step.phase === "complete")
    return stepsOf(job).some(
      ({ work }) => work.kind === "github" && "form" in work.step && mayReadToken(work.step, job),
    );

  const uses = "form" in step ? step.form.step.uses : undefined;
  return uses !== undefined && (builtinInfo(uses) === undefined || /^actions\/checkout@/i.test(uses));
}

/**
 * Returns the last step that ran, if it was cancelled and may be a composite action. A cancelled Run is killed within
 * seconds, so the action cleans up in the job's next Run. A job with such a step always has a next Run, which is at
 * least its last step.
 */
function cancelledBefore({ name }: ListedStep, plans: readonly StepPlan[], statuses: readonly StepStatus[]) {
  const earlier = statuses.slice(
    0,
    plans.findIndex((plan) => plan.name === name),
  );
  const index = earlier.findLastIndex(({ runName }) => runName !== undefined);
  const work = earlier[index]?.phase === "Cancelled" ? plans[index]?.work : undefined;
  if (work?.kind !== "github" || work.step.phase !== "main") return undefined;

  const { uses } = work.step.form.step;
  return uses !== undefined && builtinInfo(uses) === undefined ? work.step : undefined;
}

function taskOf(
  listed: ListedStep,
  { services, outputs = {} }: JobForm,
  scope: EvaluationScope,
  cleansUpFirst: boolean,
): { task: StepTask } & Pick<RunnerCall, "timeout" | "downloads"> {
  if (!("form" in listed)) {
    if (listed.phase === "complete") return { task: { phase: "complete", outputs } };
    return { task: { phase: "setup", ...(services !== undefined && { services: services as Json }) } };
  }

  const { phase, key, form } = listed;
  const { "timeout-minutes": limit, ...withoutLimit } = form.step;
  // The cleanup of another step must not count towards this step's limit, so the runner enforces the limit instead.
  const timeout = cleansUpFirst ? undefined : minutes(evaluateEarly(limit, scope));
  const task = { phase, key, step: timeout === undefined ? form.step : withoutLimit };
  return { task, timeout, ...(phase === "main" && form.downloads && { downloads: downloadsOf(form.step, scope) }) };
}

/** Returns what is known about the artifacts that a step downloads. */
export function downloadsOf(
  { uses = "", with: inputs }: GithubStep,
  scope: EvaluationScope,
): NonNullable<RunnerCall["downloads"]> {
  if (builtinInfo(uses) === undefined || typeof inputs === "string" || inputs?.["artifact-ids"]) return {};

  const name = evaluateEarly(inputs?.name, scope);
  const pattern = evaluateEarly(inputs?.pattern, scope);
  return { query: name === undefined ? {} : { name: String(name ?? ""), pattern: String(pattern ?? "") } };
}

/** The values of `--env` are data, so `${{` in them must not start an expression. */
function escaped(env: Readonly<Record<string, string>> = {}): Mapping | undefined {
  const entries = Object.entries(env).map(([name, value]) => [name, value.replaceAll("${{", () => "${{ '${{' }}")]);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function containerEnv({ container }: JobForm, scope: EvaluationScope): Mapping | undefined {
  if (isObject(container)) return container.env as Mapping | undefined;

  const source = typeof container === "string" ? wholeExpression(container) : undefined;
  const env = `\${{ (${source}).env }}`;
  return source !== undefined && isObject(evaluateEarly(env, scope)) ? env : undefined;
}

function resultsOf(
  plans: readonly StepPlan[],
  statuses: readonly StepStatus[],
  extraFields?: (status: StepStatus) => object,
): StepRequest["steps"] {
  const results = plans.flatMap(({ work, index }) => {
    const status = statuses[index];
    const id = work.kind === "github" && work.step.phase === "main" ? work.step.form.step.id : undefined;
    const outcome = status && outcomeOf(status);
    const conclusion = status && resultOf(status);
    return id && status && outcome && conclusion
      ? [[id, { outcome, conclusion, ...extraFields?.(status) }] as const]
      : [];
  });
  return Object.fromEntries(results);
}
