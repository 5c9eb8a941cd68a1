/** Inputs, outputs and matrices. */
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { propertiesOf } from "#util/json.ts";
import { type Contexts, EvaluationError, looselyEqual, render, type Strings, tryEvaluate } from "./expressions.ts";
import type { Phase } from "./state.ts";

type Declarations = Pick<WorkflowSpec, "inputs" | "outputs">;

export const declarationsOf = (spec: WorkflowSpec): Declarations =>
  (spec.on as { workflow_call?: Declarations } | undefined)?.workflow_call ?? spec;

export function resolveInputs({ inputs = {} }: Declarations, provided: Contexts): Contexts {
  const entries = Object.entries(inputs).map(([name, input]) => {
    const text = String(provided[name] ?? input.default ?? input.options?.[0] ?? "");
    return [
      name,
      input.type === "boolean" ? text.toLowerCase() === "true" : input.type === "number" ? Number(text) : text,
    ];
  });
  return Object.fromEntries(entries);
}

/** Evaluates the outputs of a job, an Action or a Workflow. A missing value turns a success into a failure. */
export function withOutputs(
  phase: Phase,
  declared: Readonly<Record<string, string | { value?: string }>> | undefined,
  contexts: Contexts,
): { phase: Phase; outputs: Strings } {
  const outputs: Strings = {};
  let isComplete = true;
  for (const [name, output] of Object.entries(declared ?? {})) {
    if (typeof output !== "string" && output.value === undefined) continue;

    const value = tryEvaluate(() => render(typeof output === "string" ? output : output.value, contexts));
    if (value === undefined) isComplete = false;
    else if (value !== "" || phase === "Succeeded") outputs[name] = value;
  }

  return { phase: phase === "Succeeded" && !isComplete ? "Failed" : phase, outputs };
}

/** Returns the values of each instance, by GitHub's rules but with the keys in alphabetical order. */
export function expandMatrix({ strategy }: JobSpec, contexts: Contexts): Contexts[] {
  const {
    include = [],
    exclude = [],
    ...axes
  } = propertiesOf(strategy?.matrix) as { include?: Contexts[]; exclude?: Contexts[] };
  if ([...include, ...exclude].some((entry) => Object.keys(entry).length === 0))
    throw new EvaluationError("an entry of the matrix has no keys");

  const renderItem = (item: unknown) => (typeof item === "string" ? render(item, contexts) : item);
  let combinations: Contexts[] = [{}];

  for (const [key, axis] of Object.entries(axes).sort(([a], [b]) => (a < b ? -1 : 1))) {
    const values: unknown[] = Array.isArray(axis) ? axis.map(renderItem) : JSON.parse(render(axis, contexts));
    if (values.length === 0) {
      if (!strategy?.["allow-empty"]) throw new EvaluationError(`${key} has no values`);
      return include.filter((entry) => key in entry);
    }

    if (include.some((entry) => Array.isArray(entry[key]))) throw new EvaluationError(`${key} is a list in include`);

    combinations = combinations.flatMap((others) => values.map((value) => ({ ...others, [key]: value })));
  }

  const matches = (combination: Contexts, entry: Contexts) =>
    Object.keys(entry).every((key) => !(key in axes) || looselyEqual(combination[key], entry[key]));
  combinations = combinations.filter((combination) => !exclude.some((entry) => matches(combination, entry)));
  return [
    ...combinations.map((values) => Object.assign({}, values, ...include.filter((entry) => matches(values, entry)))),
    ...include.filter((entry) => !combinations.some((values) => matches(values, entry))),
  ];
}
