import type { GithubCaller } from "#api/kinds/github.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import type { InputValue } from "#workflows/inputs/inputs.ts";
import { callOf, type JobPlan } from "#workflows/plan.ts";
import { evaluateJson, evaluateString } from "../expression.ts";
import { isWritten, writtenValues } from "./provenance.ts";
import type { GithubValues } from "./run-values.ts";
import { contextsFor } from "./secrets.ts";

/**
 * Returns what a GitHub job passes to the workflow that it calls.
 *
 * @throws GithubExpressionError
 */
export function callArguments(
  job: JobPlan,
  { settings, secrets, literalInputs }: GithubValues["githubRun"],
  contexts: ContextValues,
): { readonly inputs: Record<string, InputValue>; readonly caller: GithubCaller } {
  const { with: providedInputs = {}, secrets: passed = {} } = job.github ?? {};
  const inputs = Object.entries(providedInputs).flatMap(([name, written]): [string, InputValue][] => {
    const { type = "string" } = callOf(job)?.plan?.inputs.get(name) ?? {};
    if (type === "string") return [[name, evaluateString(written, { contexts })]];

    const value = evaluateJson(written, { contexts }) ?? "";
    return value === "" ? [] : [[name, typeof value === "object" ? JSON.stringify(value) : value]];
  });
  const literal = writtenValues(job, contexts.matrix, literalInputs);
  const { github: _, vars: __, ...ownContexts } = contexts;
  const values = Object.fromEntries(Object.entries(passed).map(([name, value]) => [name, String(value ?? "")]));
  return {
    inputs: Object.fromEntries(inputs),
    caller: {
      settings,
      secrets: passed === "inherit" ? secrets : [...secrets, { values, contexts: contextsFor(values, ownContexts) }],
      literalInputs: Object.keys(providedInputs).filter((name) => isWritten(providedInputs[name], literal)),
    },
  };
}
