import { RunSpec } from "#api/kinds/run.ts";
import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { workflowSecrets } from "#api/labels.ts";
import { boundOf } from "#api/schema/kind.ts";
import type { Expression } from "../expressions/compile.ts";
import { type ContextValues, evaluateExpression, evaluateTemplate, evaluateValue } from "../expressions/evaluate.ts";
import { ExternalValue } from "../expressions/external-value.ts";
import { limits } from "../expressions/limits.ts";
import { SecretReference } from "../expressions/secrets.ts";
import { isFalseText } from "../expressions/types.ts";
import type { EnvPlan } from "../plan.ts";
import { falseValueProblem } from "../script/booleans.ts";
import type { Script } from "../script/compile-script.ts";
import { checkCertainUse, checkValue, namesProgram } from "../script/shell-values.ts";
import { encodeWords, splitWords } from "../script/words.ts";

/** Variables by name. */
export type Env = Readonly<Record<string, string | SecretReference | ExternalValue>>;

export type EnvResult =
  | { readonly ok: true; readonly env: Env }
  /** `message` names the variable. */
  | { readonly ok: false; readonly message: string };

/**
 * Evaluates an `env`. As on GitHub, a step overrides its job, and a job overrides its workflow.
 *
 * @param outer inherited variables, which apply unless they are overridden
 */
export function evaluateEnv(plan: EnvPlan, values: ContextValues, outer: Env = {}): EnvResult {
  if (plan.size === 0) return { ok: true, env: outer };

  const ownEntries: [string, Env[string]][] = [];
  for (const [name, template] of plan) {
    const soleExpression = template.expressions.find(({ start, end }) => end - start === template.text.length);
    const placeholder = template.external ?? (soleExpression && placeholderOf(soleExpression, values));
    const result = placeholder ? { ok: true as const, value: placeholder } : evaluateTemplate(template, values);
    if (!result.ok) return { ok: false, message: `env "${name}": ${result.message}` };

    ownEntries.push([name, result.value]);
  }

  return { ok: true, env: { ...outer, ...Object.fromEntries(ownEntries) } };
}

/** Returns the value that an expression passes through without reading it, as `secrets.NAME` or `env.NAME`. */
export function placeholderOf(
  { secret, tree, references }: Expression,
  values: ContextValues,
): SecretReference | ExternalValue | undefined {
  const [context, name = ""] = references.get(tree)?.path ?? [];
  const value = context === "env" ? (values.env as Env | undefined)?.[name] : secret;
  return value instanceof SecretReference || value instanceof ExternalValue ? value : undefined;
}

export type Variables =
  | { readonly ok: true; readonly variables: EnvVar[] }
  | { readonly ok: false; readonly message: string };

/** The maximum number of variables in a Run. */
const maxVariables = boundOf(RunSpec.properties.env);

export interface ValueOrigins {
  /** Returns the values that the workflow's author wrote. */
  readonly literals?: () => readonly string[];
  /** Text that the sender of a webhook chose. */
  readonly untrusted?: readonly string[];
}

/** Returns a script's environment, with the variables from `env` and the variables for its expressions. */
export function scriptVariables(
  script: Pick<Script, "text" | "variables">,
  values: ContextValues,
  env: Env,
  { literals = () => [], untrusted = [] }: ValueOrigins = {},
): Variables {
  const variables: EnvVar[] = [];
  let length = 0;
  const add = (name: string, value: Env[string], what: string): string | undefined => {
    if (value instanceof SecretReference) {
      variables.push({ name, valueFrom: { secretKeyRef: { name: workflowSecrets, key: value.key } } });
      return undefined;
    }

    if (value instanceof ExternalValue) {
      variables.push({ name, valueFrom: value.valueFrom });
      return undefined;
    }

    length += value.length;
    const bytes = Buffer.byteLength(value);
    if (bytes > limits.variableBytes) {
      return `${what} has ${bytes} bytes, but the limit is ${limits.variableBytes}; use an artifact for larger values`;
    }

    if (length > limits.variablesLength) {
      return `the values of all variables and expressions total more than ${limits.variablesLength} characters`;
    }

    if (value.includes("\0")) return `${what} contains a NUL character, which cannot be passed to a script`;

    variables.push({ name, value });
    return undefined;
  };

  for (const [name, value] of Object.entries(env)) {
    const error = add(name, value, `variable "${name}"`);
    if (error !== undefined) return { ok: false, message: error };
  }

  for (const { name, expression, words, sites = [], uses = [] } of script.variables) {
    const placeholder = placeholderOf(expression, values);
    if (placeholder !== undefined) {
      if (placeholder instanceof ExternalValue) variables.push({ name, valueFrom: placeholder.required });
      else add(name, placeholder, name);

      continue;
    }

    const result = evaluateExpression(expression, values, script.text);
    if (!result.ok) return result;

    const what = `\`${expression.source.trim()}\``;
    const typed = isFalseText(result.value) ? evaluateValue(expression, values, script.text) : undefined;
    const misread = typed?.ok ? falseValueProblem(typed.value, uses) : undefined;
    if (misread !== undefined) return { ok: false, message: `${what}: ${misread}` };

    const encoded = words === undefined ? result : encodeWords(result.value, words);
    if (!encoded.ok) return { ok: false, message: `${what}: ${encoded.message}` };

    const split = words === undefined ? undefined : splitWords(result.value);
    const parts = typeof split === "object" ? split.words : [result.value];
    const isUntrusted = untrusted.some((text) => text.includes("..") && result.value.includes(text));
    const indirect = sites.map((site) => checkCertainUse(site, parts, script.text, isUntrusted)).find(Boolean);
    const isLiteral =
      indirect && (expression.source.includes(`'${result.value}'`) || literals().includes(result.value));
    // In `timeout 60 EXPRESSION`, the author has chosen to let the value name the program.
    const asData = sites.filter((site) => !namesProgram(site));
    const unsafeUse = asData.map((site) => checkValue(site, parts)).find(Boolean) ?? (isLiteral ? undefined : indirect);
    if (unsafeUse !== undefined) return { ok: false, message: `${what}: ${unsafeUse.message}. ${unsafeUse.advice}` };

    const error = add(name, encoded.value, what);
    if (error !== undefined) return { ok: false, message: error };
  }

  if (variables.length > maxVariables) {
    const message = `there are ${variables.length} variables, including those generated for expressions, but the limit is ${maxVariables}`;
    return { ok: false, message };
  }

  return { ok: true, variables };
}
