import { patterns } from "#api/schema/patterns.ts";
import { isObject } from "#util/json.ts";
import type { Template } from "../expressions/compile.ts";
import { type ContextValues, type EvaluationResult, evaluateTemplate } from "../expressions/evaluate.ts";
import type { YamlMap } from "./written-values.ts";

const label = new RegExp(patterns.label);

/**
 * Converts a runner label or an image to a Runtime name. `ubuntu-24.04` becomes `ubuntu-24-04`, and
 * `ghcr.io/org/node:20` becomes `node-20`.
 */
export const toRuntimeName = (text: string): string =>
  (
    text
      .split("@")[0]
      ?.split("/")
      .at(-1)
      ?.toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  )
    .join("-")
    .slice(0, 63);

/**
 * Resolves `runs-on` or the image of `container` to a Runtime name. A string with expressions is returned unchanged
 * until they can be evaluated.
 */
export const runtimeFor = (text: string, isImage: boolean): string =>
  !text.includes("${{") && (isImage || /^(ubuntu|macos|windows)-\d/.test(text)) ? toRuntimeName(text) : text;

/**
 * Returns the Runtime of a job from a file that may not have been validated, or undefined if an expression selects the
 * Runtime.
 */
export function writtenRuntime(job: unknown): string | undefined {
  const { container, "runs-on": runsOn } = isObject(job) ? job : ({} as YamlMap);
  const text = (isObject(container) ? container.image : container) ?? runsOn;
  return typeof text === "string" && !text.includes("${{") ? runtimeFor(text, container !== undefined) : undefined;
}

/**
 * Returns the Runtime name of a job or matrix instance.
 *
 * @param values the contexts that `runs-on` may use: `matrix`, `strategy`, `needs`, `inputs` and `run`
 */
export function runtimeName(runsOn: Template, values: ContextValues, isImage = false): EvaluationResult {
  const result = evaluateTemplate(runsOn, values);
  if (!result.ok) return result;
  return checkRuntimeName(runtimeFor(result.value, isImage), result.value);
}

/** @param written the label or image from which the name was derived */
export function checkRuntimeName(value: string, written = value): EvaluationResult {
  if (label.test(value) && value.length <= 63) return { ok: true, value };
  return { ok: false, message: `"${written.slice(0, 80)}" is not a valid Runtime name` };
}
