/** The contexts that are the same for all jobs of a run of a GitHub workflow. */

import type { GithubCaller, GithubSettings } from "#api/kinds/github.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isObject } from "#util/json.ts";
import { convertInput, type InputValue } from "#workflows/inputs/inputs.ts";
import { givenInputs } from "#workflows/inputs/run-inputs.ts";
import type { GithubPlan, WorkflowPlan } from "#workflows/plan.ts";
import { originalUidOf } from "#workflows/runs/restored-run.ts";
import type { JsonObject } from "#workflows/step-runner/protocol.ts";
import { evaluateEarly } from "./early.ts";

export interface GithubValues {
  readonly github: JsonObject;
  readonly vars: Readonly<Record<string, string>>;
  readonly inputs: Readonly<Record<string, InputValue>>;
  /** Not a context: expressions cannot read it. */
  readonly githubRun: {
    readonly plan: GithubPlan;
    /** The settings of the top-level run, with the `github` and `vars` contexts that are in effect. */
    readonly settings: GithubSettings;
    readonly secrets: NonNullable<GithubCaller["secrets"]>;
    /** The inputs whose values are written in a workflow file. */
    readonly literalInputs: readonly string[];
    /** The IDs in the workflow file, by the IDs of the stored jobs. */
    readonly idOf: (job: string) => string;
  };
}

type Inputs = GithubValues["inputs"];

/** @param values the values of all declared inputs, including the inputs that override `github` and `vars` */
export function githubValues(run: WorkflowRun, values: Inputs, workflow: WorkflowPlan, plan: GithubPlan): GithubValues {
  const { caller } = run.spec;
  const settings = caller?.settings ?? ownSettings(run, values, plan);
  const { vars = {} } = settings;
  const { rootAttempt } = run.status ?? {};
  // The caller's settings have the attempt in which it created this run.
  const context = withCommit(
    { ...settings.context, ...(caller && rootAttempt && { run_attempt: String(rootAttempt) }) },
    run,
  );
  const { inputs, literalInputs } = inputsOf(run, values, workflow, plan, { github: context, vars });
  const hasEventInputs = caller === undefined && Object.keys(inputs).length > 0;
  const eventInputs = Object.fromEntries(Object.entries(inputs).map(([name, value]) => [name, String(value)]));
  const github = (hasEventInputs ? withValue(context, ["event", "inputs"], eventInputs) : context) as JsonObject;
  const idOf = (job: string) => workflow.jobs.get(job)?.github?.id ?? job;
  const secrets = caller?.secrets ?? [];
  const githubRun = { plan, settings: { ...settings, context: github }, secrets, literalInputs, idOf };
  return { github, vars, inputs, githubRun };
}

/** In a run of the latest commit, the status has the commit as soon as a job has looked it up. */
function withCommit(context: Readonly<Record<string, unknown>>, { status }: WorkflowRun): Record<string, unknown> {
  const { ref, commit } = status?.trigger ?? {};
  if (context.sha || commit === undefined || ref !== context.ref) return context;
  return { ...context, sha: commit, workflow_sha: commit };
}

/** Applies the inputs that override members of `github` and `vars`. */
function ownSettings(run: WorkflowRun, values: Inputs, plan: GithubPlan): GithubSettings {
  const { settings = {}, overrides = {} } = plan;
  const attempt = String(run.status?.attempt ?? 1);
  // The stored snapshot of a run from before release 0.2.0 has no numbers, and the run must keep its ID.
  const defaults = { run_id: originalUidOf(run), run_number: "1" };
  let contexts: Readonly<Record<string, unknown>> = {
    github: { ...defaults, ...settings.context, ...run.spec.github?.context, run_attempt: attempt },
    vars: settings.vars ?? {},
  };
  const providedInputs = givenInputs(run);
  for (const [input, path] of Object.entries(overrides)) {
    const value = Object.hasOwn(providedInputs, input) ? values[input] : undefined;
    // A client can send back every default. An unchanged value keeps its type, and an empty run number is automatic.
    if (value === undefined || value === overrideValue(contexts, path) || (value === "" && path[1] === "run_number"))
      continue;

    // Inputs are strings, but the flags in an event are booleans, and the string 'false' would count as true.
    const isFlag = path[0] === "github" && (value === "true" || value === "false");
    contexts = withValue(contexts, path, isFlag ? value === "true" : value);
  }

  const { github, vars } = contexts;
  return {
    ...settings,
    context: isObject(github) ? github : {},
    vars: (isObject(vars) ? vars : {}) as Record<string, string>,
  };
}

/** Returns a member of the contexts as the value of an input, or undefined if an input cannot hold it. */
export function overrideValue(contexts: object, path: readonly string[]): string | undefined {
  const value = path.reduce<unknown>((parent, key) => (isObject(parent) ? parent[key] : undefined), contexts) ?? "";
  return typeof value === "object" || String(value).length > 1024 ? undefined : String(value);
}

function withValue(object: unknown, [key = "", ...rest]: readonly string[], value: unknown): Record<string, unknown> {
  const old = isObject(object) ? object : {};
  const name = Object.keys(old).find((each) => each.toLowerCase() === key.toLowerCase()) ?? key;
  return { ...old, [name]: rest.length === 0 ? value : withValue(old[name], rest, value) };
}

/** Determines whether a run counts as a call, and which inputs its trigger has. */
function triggerOf(
  { callInputs = {}, dispatchInputs, events = [] }: GithubPlan,
  hasCaller: boolean,
  eventName: unknown,
): { isCall: boolean; hasInput: (name: string) => boolean } {
  const isCall = hasCaller || eventName === "workflow_call" || dispatchInputs === undefined;
  // As on GitHub, an event such as a push has no inputs, so the defaults do not apply.
  const hasInputs =
    hasCaller || !events.includes(String(eventName)) || /^workflow_(dispatch|call)$/.test(String(eventName));
  const otherTrigger = isCall ? (dispatchInputs ?? []) : Object.keys(callInputs);
  const ownTrigger = isCall ? Object.keys(callInputs) : dispatchInputs;
  return { isCall, hasInput: (name) => hasInputs && (ownTrigger.includes(name) || !otherTrigger.includes(name)) };
}

function inputsOf(
  run: WorkflowRun,
  values: Inputs,
  workflow: WorkflowPlan,
  plan: GithubPlan,
  contexts: { readonly github: Readonly<Record<string, unknown>>; readonly vars: object },
): { inputs: Inputs; literalInputs: string[] } {
  const { overrides = {}, callInputs = {} } = plan;
  const { caller } = run.spec;
  const { event, event_name: eventName } = contexts.github;
  const providedInputs = givenInputs(run);
  const fromEvent = caller === undefined && isObject(event) && isObject(event.inputs) ? event.inputs : {};
  const { isCall, hasInput } = triggerOf(plan, caller !== undefined, eventName);
  const inputs: [string, InputValue][] = [];
  const literalInputs: string[] = [];
  for (const [name, input] of workflow.inputs) {
    const isProvided = Object.hasOwn(providedInputs, name);
    if (Object.hasOwn(overrides, name) || !(isProvided || hasInput(name))) continue;

    const callDefault = isCall && Object.hasOwn(callInputs, name) ? callInputs[name] : undefined;
    const isFromEvent = Object.hasOwn(fromEvent, name);
    const fallback = isFromEvent
      ? fromEvent[name]
      : callDefault && evaluateEarly(callDefault, { contexts: { ...contexts, inputs: values } });
    const converted = isProvided || fallback === undefined ? undefined : convertInput(fallback, input);
    inputs.push([name, converted?.ok ? converted.value : (values[name] ?? "")]);
    const isWritten = isProvided
      ? caller?.literalInputs?.includes(name)
      : !isFromEvent && !callDefault?.includes("${{");
    if (isWritten || input.type !== "string") literalInputs.push(name);
  }

  return { inputs: Object.fromEntries(inputs), literalInputs };
}
