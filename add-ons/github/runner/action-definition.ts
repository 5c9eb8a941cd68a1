/** The content of an `action.yml`. */
import { isObject } from "#util/json.ts";
import type { GithubStep, Scalar } from "#workflows/step-runner/protocol.ts";
import { containerAction } from "./action-reference.ts";
import { StepError } from "./step-error.ts";
import { mapValues } from "./text.ts";

export interface ActionInput {
  readonly default?: Scalar;
  readonly deprecationMessage?: Scalar;
}

export interface JavascriptAction {
  readonly kind: "javascript";
  readonly inputs: Readonly<Record<string, ActionInput>>;
  readonly scripts: { readonly pre: string | undefined; readonly main: string; readonly post: string | undefined };
  readonly conditions: { readonly pre: Scalar; readonly post: Scalar };
}

export interface CompositeAction {
  readonly kind: "composite";
  readonly inputs: Readonly<Record<string, ActionInput>>;
  readonly outputs: Readonly<Record<string, Scalar>>;
  readonly steps: readonly GithubStep[];
}

export type ActionDefinition = JavascriptAction | CompositeAction;

type Members = Readonly<Record<string, unknown>>;

/** @param document the parsed YAML */
export function actionDefinitionOf(document: unknown, uses: string): ActionDefinition {
  const invalid = (problem: string) => new StepError(`the action.yml of ${uses} is invalid: ${problem}`);
  const mapping = (value: unknown, path: string): Members => {
    if (value === undefined || value === null || isObject(value)) return value ?? {};
    throw invalid(`${path} must be a mapping`);
  };

  const scalar = (value: unknown, path: string): Scalar => {
    if (typeof value === "object" && value !== null) throw invalid(`${path} must be a string`);
    return (value ?? null) as Scalar;
  };

  const optional = (value: unknown, path: string) => scalar(value, path)?.toString();

  function stepOf(value: unknown, index: number): GithubStep {
    const path = `runs.steps[${index}]`;
    const step = mapValues(mapping(value, path), (member, key) => {
      if (key === "env" || key === "with") {
        if (typeof member === "string") return member;
        return mapValues(mapping(member, `${path}.${key}`), (one, name) => scalar(one, `${path}.${key}.${name}`));
      }

      return key === "run" ? scalar(member, `${path}.run`) : optional(member, `${path}.${key}`);
    });
    if ((step.run === undefined) === (step.uses === undefined)) throw invalid(`${path} must have either run or uses`);
    if (step.run !== undefined && step.shell === undefined)
      throw invalid(`${path} has run, so it must also have shell`);
    return step;
  }

  const action = mapping(document, "the file");
  const runs = mapping(action.runs, "runs");
  const using = optional(runs.using, "runs.using")?.toLowerCase() ?? "";
  const inputs = mapValues(mapping(action.inputs, "inputs"), (input, name): ActionInput => {
    const members = mapping(input, `inputs.${name}`);
    return {
      default: scalar(members.default, `inputs.${name}.default`),
      deprecationMessage: scalar(members.deprecationMessage, `inputs.${name}.deprecationMessage`),
    };
  });
  if (using === "docker") throw containerAction(uses);
  if (using === "composite") {
    if (!Array.isArray(runs.steps)) throw invalid("runs.steps must be a list");

    const outputs = mapValues(mapping(action.outputs, "outputs"), (output, name) =>
      scalar(mapping(output, `outputs.${name}`).value, `outputs.${name}.value`),
    );
    return { kind: "composite", inputs, outputs, steps: runs.steps.map(stepOf) };
  }

  if (!/^node\d+$/.test(using))
    throw invalid(`runs.using is "${using}", but it must be composite or a version such as node24`);

  const main = optional(runs.main, "runs.main");
  if (main === undefined) throw invalid("runs.main is missing");
  return {
    kind: "javascript",
    inputs,
    scripts: { pre: optional(runs.pre, "runs.pre"), main, post: optional(runs.post, "runs.post") },
    conditions: {
      pre: scalar(runs["pre-if"], "runs.pre-if") ?? "always()",
      post: scalar(runs["post-if"], "runs.post-if") ?? "always()",
    },
  };
}
