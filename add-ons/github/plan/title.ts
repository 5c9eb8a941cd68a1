/**
 * Evaluates the title of a step in the controller. The controller has no secrets, so a title cannot reveal one in any
 * encoding.
 */
import { tryOrUndefined } from "#util/fallback.ts";
import { isObject } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { usageOf } from "#workflows/expressions/usage.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { type EvaluationScope, evaluateString, expressionsIn, spansOf } from "../expression.ts";
import { isEarlyPath } from "./early.ts";
import { secretsIn } from "./secrets.ts";

type Contexts = EvaluationScope["contexts"];

/**
 * Returns undefined if the title has no expressions. A secret appears as `***`, and a value that only the Pod knows as
 * `…`.
 *
 * @param contexts the contexts of the job, and optionally `steps`
 * @param envLayers the `env` of the workflow and the job, outermost first
 */
export function evaluateTitle(step: GithubStep, contexts: Contexts, envLayers: readonly unknown[]): string | undefined {
  const written = String(step.name ?? `Run ${String(step.uses ?? step.run).trim()}`).trim();
  if (!/^.*\$\{\{/.test(written)) return undefined;

  const known = withEnv({ ...contexts, runner: { os: "Linux" } }, [...envLayers, step.env]);
  let title = "";
  let from = 0;
  for (const { start, end } of spansOf(written)) {
    if (written.slice(from, start).includes("\n")) break;

    const expression = written.slice(start, end);
    const value = secretsIn(expression).length > 0 ? "***" : (evaluateKnown(expression, known) ?? "…");
    title += written.slice(from, start) + value;
    from = end;
  }

  const [line = ""] = (title + written.slice(from)).trim().split("\n", 1);
  return clip(line.replace(/\p{Cc}/gu, " ").toWellFormed(), 256) || undefined;
}

/** Adds the variables whose values the controller knows. */
function withEnv(contexts: Contexts, layers: readonly unknown[]): Contexts {
  let env: Record<string, string | undefined> = {};
  for (const layer of layers.filter((layer) => layer !== undefined)) {
    const outer = { ...contexts, env };
    const own = Object.entries(isObject(layer) ? layer : {}).map(([name, value]) => [
      name.toLowerCase(),
      evaluateKnown(String(value ?? ""), outer),
    ]);
    // A layer that is one expression can replace any variable.
    env = isObject(layer) ? { ...env, ...Object.fromEntries(own) } : {};
  }

  return { ...contexts, env: Object.fromEntries(Object.entries(env).filter(([, value]) => value !== undefined)) };
}

function evaluateKnown(text: string, contexts: Contexts): string | undefined {
  const hasValue = (path: readonly string[]) => typeof path.reduce(memberOf, contexts as unknown) === "string";
  const isKnown = expressionsIn(text).every((tree) =>
    usageOf(tree).paths.every((path) => isEarlyPath(path) || hasValue(path)),
  );
  // hashFiles throws, because the controller has no files.
  return isKnown ? tryOrUndefined(() => evaluateString(text, { contexts })) : undefined;
}

const memberOf = (object: unknown, name: string): unknown =>
  isObject(object) ? Object.entries(object).find(([key]) => key.toLowerCase() === name)?.[1] : undefined;
