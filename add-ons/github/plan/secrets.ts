/** Finds the secrets that a step names. The step's Run receives only those secrets. */
import type { Expr } from "@actions/expressions";
import { IndexAccess } from "@actions/expressions/ast";
import type { GithubCaller } from "#api/kinds/github.ts";
import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { workflowSecrets } from "#api/labels.ts";
import { secretNamedBy } from "#workflows/expressions/secrets.ts";
import { childrenOf, constantPath } from "#workflows/expressions/usage.ts";
import type { JsonObject, SecretSource, SecretSources } from "#workflows/step-runner/protocol.ts";
import { type EvaluationScope, evaluateTree, expressionsIn } from "../expression.ts";
import { isKnownEarly } from "./early.ts";

export const githubToken = "GITHUB_TOKEN";

/**
 * Returns the uppercase names of the secrets in a value. Without a scope, computed names such as `secrets[matrix.key]`
 * are omitted.
 */
export function secretsIn(value: unknown, scope?: EvaluationScope): string[] {
  const namesIn = (tree: Expr): string[] => {
    const [context, name] = constantPath(tree) ?? [];
    if (context === "github" && name === "token") return [githubToken];
    if (context !== undefined) return context === "secrets" && name !== undefined ? [name.toUpperCase()] : [];
    if (scope !== undefined && isComputedSecret(tree) && isKnownEarly(tree.index))
      return [evaluateTree(tree.index, scope).coerceString().toUpperCase()];
    return childrenOf(tree).flatMap(namesIn);
  };

  return [...new Set(expressionsIn(value).flatMap(namesIn))];
}

/**
 * Returns whether an expression reads secrets whose names are not known before the step starts, as `toJSON(secrets)`
 * does.
 */
export function readsUnnamedSecrets(tree: Expr): boolean {
  const path = constantPath(tree);
  if (path !== undefined) return path.join(".") === "secrets";
  return !(isComputedSecret(tree) && isKnownEarly(tree.index)) && childrenOf(tree).some(readsUnnamedSecrets);
}

const isComputedSecret = (tree: Expr): tree is IndexAccess =>
  tree instanceof IndexAccess && constantPath(tree.expr)?.join(".") === "secrets";

/**
 * Traces secrets through the calling jobs to the keys of the workflow Secret.
 *
 * @param callers the `secrets` of the calling jobs, outermost first
 * @param shared the contexts that all workflows of the run share
 */
export function traceSecrets(
  names: readonly string[],
  callers: NonNullable<GithubCaller["secrets"]>,
  shared: JsonObject,
): { readonly sources: SecretSources; readonly keys: readonly string[] } {
  const keys = new Set<string>();
  let budget = maxTraced;
  const sourcesOf = (wanted: readonly string[], level: number): SecretSources =>
    Object.fromEntries(wanted.flatMap((name) => sourceOf(name, level).map((source) => [name, source])));
  const sourceOf = (name: string, level: number): SecretSource[] => {
    if (budget-- === 0)
      throw new RangeError(`the step refers to more than ${maxTraced} secrets, directly or indirectly`);

    const caller = callers[level];
    // Every called workflow has the token.
    if (caller === undefined || name === githubToken) {
      if (secretNamedBy(`secrets.${name}`) === undefined) return [];

      keys.add(name);
      return [{ variable: variableOf(name) }];
    }

    const [, template] = Object.entries(caller.values).find(([key]) => key.toUpperCase() === name) ?? [];
    if (template === undefined) return [];

    const contexts = contextsFor(template, { ...shared, ...caller.contexts });
    return [{ template, contexts, secrets: sourcesOf(secretsIn(template, { contexts }), level - 1) }];
  };

  return { sources: sourcesOf(names, callers.length - 1), keys: [...keys] };
}

const maxTraced = 200;
const variableOf = (key: string): string => `KRT_SECRET_${key}`;

/** Returns only the contexts that a value reads. */
export function contextsFor(value: unknown, contexts: Readonly<Record<string, unknown>>): JsonObject {
  const read = (tree: Expr): string[] => constantPath(tree)?.slice(0, 1) ?? childrenOf(tree).flatMap(read);
  const names = expressionsIn(value).flatMap(read);
  return Object.fromEntries(Object.entries(contexts).filter(([name]) => names.includes(name))) as JsonObject;
}

/** The variable through which a Run receives a secret. */
export const secretVariable = (key: string, optional: boolean): EnvVar => ({
  name: variableOf(key),
  valueFrom: { secretKeyRef: { name: workflowSecrets, key, ...(optional && { optional }) } },
});
