/**
 * The inputs of the stored Workflow: the inputs of the file, and inputs with which `--set` overrides `github` and
 * `vars`.
 */
import type { GithubSettings } from "#api/kinds/github.ts";
import { WorkflowSpec } from "#api/kinds/workflow.ts";
import { boundOf } from "#api/schema/kind.ts";
import { clip } from "#util/text.ts";
import { usageOf } from "#workflows/expressions/usage.ts";
import { convertInput } from "#workflows/inputs/inputs.ts";
import { conditionSource, expressionsIn, parseSource } from "../expression.ts";
import { runnerMembers } from "../plan/early.ts";
import { overrideValue } from "../plan/run-values.ts";
import type { GithubWorkflow, InputDefinition } from "./model.ts";
import { flatSteps } from "./steps.ts";

type Inputs = NonNullable<WorkflowSpec["inputs"]>;
type Overrides = Record<string, string[]>;

const maxInputs = boundOf(WorkflowSpec.properties.inputs);
const maxOptions = 64;

/** The members of `github` that steps receive as environment variables. */
const exported =
  "sha ref ref_name ref_type head_ref base_ref repository repository_owner event_name run_number actor server_url api_url workflow";

/** @param mayRequire false if the workflow can start without inputs, as it does for a push */
export function declaredInputs({ on }: GithubWorkflow, mayRequire: (name: string) => boolean) {
  const call = on.workflow_call?.inputs ?? {};
  const dispatch = on.workflow_dispatch?.inputs ?? {};
  const triggers = [on.workflow_call, on.workflow_dispatch].filter((trigger) => trigger !== undefined);
  const inputs = Object.entries({ ...call, ...dispatch }).map(([name, written]) => {
    // The declaration must accept the values of both triggers.
    const { default: fallback, ...rest } = { ...written, ...(call[name]?.type && { type: call[name].type }) };
    const isRequired = triggers.every((trigger) => trigger.inputs?.[name]?.required) && mayRequire(name);
    const isComputed = !Object.hasOwn(dispatch, name) && String(fallback).includes("${{");
    return [
      name,
      isComputed ? inputOf(rest, false) : inputOf({ ...rest, default: fallback ?? null }, isRequired),
    ] as const;
  });
  return {
    inputs: Object.fromEntries(inputs),
    callInputs: Object.fromEntries(Object.entries(call).map(([name, input]) => [name, String(input.default ?? "")])),
    dispatchInputs: on.workflow_dispatch && Object.keys(dispatch),
  };
}

function inputOf(
  { type: written, required, default: fallback, description, options: all }: InputDefinition,
  mayRequire: boolean,
): Inputs[string] {
  const options = all?.map(String) ?? [];
  const hasDefault = fallback !== undefined && fallback !== null;
  const isChoice =
    written === "choice" &&
    options.length > 0 &&
    options.length <= maxOptions &&
    (!hasDefault || options.includes(String(fallback)));
  const type = isChoice ? "choice" : written === "number" || written === "boolean" ? written : "string";
  const converted = hasDefault ? convertInput(fallback, { type, required: false, options }) : undefined;
  return {
    type,
    ...(required === true && !hasDefault && mayRequire && { required }),
    ...(converted?.ok && { default: converted.value }),
    ...(typeof description === "string" && { description: clip(description, 1024) }),
    ...(isChoice && { options }),
  };
}

/** @param called the overrides of the workflows that this workflow calls */
export function overrideInputs(
  workflow: GithubWorkflow,
  { context, vars }: GithubSettings,
  declared: Inputs,
  called: readonly Overrides[],
): { inputs: Inputs; overrides: Overrides } {
  const paths: (readonly string[])[] = [
    ...exported.split(" ").map((name) => ["github", name]),
    ...(workflow.on.schedule === undefined ? [] : [["github", "event", "schedule"]]),
    ...readPaths(workflow),
    ...called.flatMap((each) => Object.values(each)),
  ];
  const inputs: Inputs = {};
  const overrides: Overrides = {};
  for (const [root = "", ...below] of paths) {
    const path = [root, ...below.map((name) => (root === "vars" ? name.toUpperCase() : name))];
    const name = path.join("_").replace(/[^\w-]/g, "_");
    const value = overrideValue({ github: context, vars }, path);
    const isFull = Object.keys(declared).length + Object.keys(inputs).length >= maxInputs;
    if (isFull || Object.hasOwn(declared, name) || value === undefined) continue;

    inputs[name] = { default: value, description: `Overrides ${path.join(".")}.` };
    overrides[name] = path;
  }

  return { inputs, overrides };
}

/** Returns the members of `github` and `vars` that the workflow's expressions read. */
function readPaths({ on, ...workflow }: GithubWorkflow): (readonly string[])[] {
  const conditions = Object.values(workflow.jobs).flatMap((job) => [
    job.if,
    ...flatSteps(job, "").map(({ step }) => step.if),
  ]);
  const trees = [
    ...expressionsIn([workflow, on.workflow_call?.outputs]),
    ...conditions.map((condition) => parseSource(conditionSource(condition))),
  ];
  return trees
    .flatMap((tree) => usageOf(tree).paths)
    .filter(([root, member, next]) => {
      if (member === undefined) return false;

      const isSetElsewhere =
        runnerMembers.test(member) ||
        /^(job|run_id|run_attempt)$/.test(member) ||
        (member === "event" && next === "inputs");
      return root === "vars" || (root === "github" && !isSetElsewhere);
    });
}
