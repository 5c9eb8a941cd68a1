/** Builds the step runner's request for a built-in action or a service in a kruntimes workflow. */

import { isObject } from "#util/json.ts";
import { builtinInfo } from "../../built-in-actions.ts";
import { secretOf } from "../../env.ts";
import type { Template } from "../../expressions/compile.ts";
import { type ContextValues, evaluateExpression } from "../../expressions/evaluate.ts";
import type { BuiltInWork } from "../../plan.ts";
import type { StepRequest, StepTask } from "../../runner-protocol.ts";
import { downloadsOf, type RunnerCall } from "./request.ts";
import { traceSecrets } from "./secrets.ts";

/**
 * The controller evaluates the expressions by the rules of kruntimes, and passes their values as inputs, so that they stay data.
 *
 * @throws Error if an expression has no value
 */
export function builtInCall(
  { task: written, templates }: BuiltInWork,
  values: ContextValues,
  jobStatus: StepRequest["jobStatus"],
): RunnerCall {
  const inputs: Record<string, string> = {};
  const names: string[] = [];
  const rewritten = ({ text, expressions }: Template): string =>
    expressions.reduceRight((result, expression) => {
      const secret = secretOf(expression, values);
      const input = `v${Object.keys(inputs).length}`;
      if (secret !== undefined) names.push(secret.key);
      else {
        const evaluated = evaluateExpression(expression, values, text);
        if (!evaluated.ok) throw new Error(evaluated.message);
        inputs[input] = evaluated.value;
      }
      const reference = secret === undefined ? `inputs.${input}` : `secrets.${secret.key}`;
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
    task,
    contexts,
    literal: { matrix: [], inputs: [] },
    env: [],
    defaults: {},
    jobStatus,
    steps: {},
    secrets,
    labels: [],
  };
  const step = task.phase === "main" ? task.step : {};
  return {
    request,
    secretKeys,
    ...(builtinInfo(step.uses ?? "")?.downloads && { downloads: downloadsOf(step, { contexts }) }),
  };
}
