/** Builds the step runner's request for a built-in action or a service in a kruntimes workflow. */

import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { isObject } from "#util/json.ts";
import type { Expression, Template } from "#workflows/expressions/compile.ts";
import { type ContextValues, evaluateExpression } from "#workflows/expressions/evaluate.ts";
import { ExternalValue } from "#workflows/expressions/external-value.ts";
import type { BuiltInWork } from "#workflows/plan.ts";
import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { Json, SecretSource, StepRequest, StepTask } from "#workflows/step-runner/protocol.ts";
import { placeholderOf } from "#workflows/values/env.ts";
import { readsFiles, remainderOf } from "./hash-files.ts";
import { downloadsOf, type RunnerCall } from "./request.ts";
import { traceSecrets } from "./secrets.ts";

/**
 * The controller evaluates the expressions by the rules of kruntimes, and passes their values as inputs, so that they
 * stay data.
 *
 * @throws Error if an expression has no value
 */
export function builtInCall(
  { task: written, templates }: BuiltInWork,
  values: ContextValues,
  { jobStatus, runCreationTime }: Pick<StepRequest, "jobStatus" | "runCreationTime">,
): RunnerCall & { readonly variables: readonly EnvVar[] } {
  const inputs: Record<string, Json> = {};
  const names: string[] = [];
  const variables: EnvVar[] = [];
  const passValue = (value: Json): string => {
    const input = `v${Object.keys(inputs).length}`;
    inputs[input] = value;
    return `inputs.${input}`;
  };

  /** Returns the expression with which the step runner reads the value. */
  const pass = (expression: Expression, text: string): string => {
    const placeholder = placeholderOf(expression, values);
    if (placeholder instanceof ExternalValue) {
      const name = `KRT_VALUE_${variables.length}`;
      variables.push({ name, valueFrom: placeholder.required });
      return `secrets.${name}`;
    }

    if (placeholder !== undefined) {
      names.push(placeholder.key);
      return `secrets.${placeholder.key}`;
    }

    if (readsFiles(expression.tree)) return remainderOf(expression, { values, text, pass: passValue });

    const evaluated = evaluateExpression(expression, values, text);
    if (!evaluated.ok) throw new Error(evaluated.message);
    return passValue(evaluated.value);
  };

  const rewritten = ({ text, expressions }: Template): string =>
    expressions.reduceRight((result, expression) => {
      const reference = pass(expression, text);
      return `${result.slice(0, expression.start)}\${{ ${reference} }}${result.slice(expression.end)}`;
    }, text);
  const convert = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(convert);
    if (isObject(value))
      return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, convert(member)]));

    const template = typeof value === "string" ? templates.get(value) : undefined;
    return template === undefined ? value : rewritten(template);
  };

  const task = convert(written) as StepTask;
  const { sources: secrets, keys: secretKeys } = traceSecrets(names, [], {});
  const contexts = { github: {}, inputs, vars: {}, needs: {}, matrix: null, strategy: {} };
  const request: StepRequest = {
    version: 1,
    native: true,
    runCreationTime,
    task,
    contexts,
    literal: { matrix: [], inputs: [] },
    env: [],
    defaults: {},
    jobStatus,
    steps: {},
    secrets: { ...secrets, ...Object.fromEntries(variables.map((variable) => [variable.name, sourceOf(variable)])) },
    labels: [],
  };
  const step = task.phase === "main" ? task.step : {};
  return {
    request,
    secretKeys,
    variables,
    ...(builtinInfo(step.uses ?? "")?.downloads && { downloads: downloadsOf(step, { contexts }) }),
  };
}

const sourceOf = ({ name, valueFrom }: EnvVar): SecretSource => ({
  variable: name,
  ...(valueFrom?.configMapKeyRef && { isPublic: true }),
});
