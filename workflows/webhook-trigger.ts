/** Compiles `on.webhook`, and decides what it does with a request. */
import { checkDuration } from "#api/validation/duration.ts";
import { invalid, tooLong } from "#api/validation/rule.ts";
import { parseDuration } from "#util/duration.ts";
import { jsonBytes } from "#util/json.ts";
import {
  type Condition,
  compileCondition,
  compileTemplate,
  type Expression,
  type Template,
} from "./expressions/compile.ts";
import { evaluateCondition, evaluateExpression, evaluateTemplate } from "./expressions/evaluate.ts";
import type { Scope } from "./expressions/scopes.ts";
import { type Shape, valuesOf } from "./expressions/shape.ts";
import { type FieldError, formatErrors, under } from "./field-error.ts";
import { type InputPlan, type InputValue, inputValues } from "./inputs.ts";
import type { WebhookTrigger } from "./plain/triggers.ts";

const dayMs = 86_400_000;

/** The gateway evaluates the triggers of all namespaces, and each reference or function call can read the whole body. */
const maxTriggerBytes = 16_384;
export const maxOperations = 128;

const countOperations = ({ references, source }: Expression): number =>
  references.size + (source.match(/\w\s*\(/g)?.length ?? 0);

const body: Shape = { ...valuesOf("field"), deep: true };
const scopeOf = (place: string, contexts: Record<string, Shape>): Scope => ({
  place,
  contexts: new Map(Object.entries(contexts)),
  status: false,
});
const requestScope = scopeOf("on.webhook", { body, headers: valuesOf("header") });
/** Headers are not signed. If a key could use them, one captured delivery could start any number of runs. */
const keyScope = scopeOf("the key of on.webhook", { body });

export interface WebhookPlan {
  readonly condition: Condition | undefined;
  readonly key: Template | undefined;
  readonly inputs: ReadonlyMap<string, Template>;
  readonly declared: ReadonlyMap<string, InputPlan>;
  readonly duplicateWindowMs: number;
}

/**
 * Adds any problems to `errors`. The plan is usable only if there are none.
 *
 * @param declared the inputs of the Workflow
 * @param specPath the path of the Workflow's spec
 */
export function compileWebhook(
  trigger: WebhookTrigger,
  declared: ReadonlyMap<string, InputPlan>,
  specPath: string,
  errors: FieldError[],
): WebhookPlan | undefined {
  const path = under(specPath, "on", "webhook");
  const advice = "Pass a part of the body with toJSON(...), and process it in a step.";
  if (jsonBytes(trigger) > maxTriggerBytes) {
    errors.push(tooLong(path, `the trigger is larger than ${maxTriggerBytes} bytes`, advice));
    return undefined;
  }
  const compile = (text: string, scope: Scope, ...field: string[]): Template => {
    const compiled = compileTemplate(text, scope, under(path, ...field));
    errors.push(...compiled.errors);
    return compiled.template;
  };
  const compiledIf =
    trigger.if === undefined ? undefined : compileCondition(String(trigger.if), requestScope, under(path, "if"));
  if (compiledIf?.ok === false) errors.push(...compiledIf.errors);
  const condition = compiledIf?.ok ? compiledIf.condition : undefined;
  const key = trigger.key === undefined ? undefined : compile(trigger.key, keyScope, "key");
  if (trigger.key?.includes("${{") === false) {
    const message = "the key has no expression, so only the first delivery would start a run";
    errors.push(invalid(under(path, "key"), message, "Use a value such as ${{ body.id }}."));
  }
  const given = Object.entries(trigger.inputs ?? {});
  const inputs = new Map(given.map(([name, value]) => [name, compile(String(value), requestScope, "inputs", name)]));
  errors.push(
    ...inputErrors(trigger.inputs ?? {}, declared, under(path, "inputs")),
    ...checkDuration(under(path, "duplicateWindow"), trigger.duplicateWindow, { minMs: 60_000, maxMs: 30 * dayMs }),
  );
  const expressions = [condition?.expression, ...[key, ...inputs.values()].flatMap((each) => each?.expressions)];
  if (expressions.reduce((sum, each) => sum + (each ? countOperations(each) : 0), 0) > maxOperations)
    errors.push(tooLong(path, `the expressions have more than ${maxOperations} references and function calls`, advice));
  return { condition, key, inputs, declared, duplicateWindowMs: parseDuration(trigger.duplicateWindow ?? "") ?? dayMs };
}

/** The value of an expression is not known yet, so its input is checked as a string. */
function inputErrors(
  given: Readonly<Record<string, unknown>>,
  declared: ReadonlyMap<string, InputPlan>,
  path: string,
): readonly FieldError[] {
  const relaxed = [...declared].map(([name, input]): [string, InputPlan] => [
    name,
    String(given[name]).includes("${{") ? { ...input, type: "string" } : input,
  ]);
  const values = inputValues(new Map(relaxed), given, "the Workflow", path);
  return values.ok ? [] : values.errors;
}

export type WebhookDecision =
  | { readonly kind: "skip" }
  | { readonly kind: "reject"; readonly message: string }
  | {
      readonly kind: "start";
      readonly inputs: Readonly<Record<string, InputValue>>;
      /** The values of the key's expressions. Empty if the trigger has no key. */
      readonly key: readonly string[];
    };

export function evaluateWebhook(
  plan: WebhookPlan,
  request: { readonly body: unknown; readonly headers: Readonly<Record<string, string>> },
): WebhookDecision {
  const reject = (field: string, message: string): WebhookDecision => ({
    kind: "reject",
    message: `on.webhook.${field}: ${message}`,
  });
  const condition = plan.condition && evaluateCondition(plan.condition, request);
  if (condition?.ok === false) return reject("if", condition.message);
  if (condition?.holds === false) return { kind: "skip" };
  const key: string[] = [];
  for (const expression of plan.key?.expressions ?? []) {
    const part = evaluateExpression(expression, request, plan.key?.text ?? "");
    if (!part.ok) return reject("key", part.message);
    // A misspelled field after `*` is empty, and would turn different events into duplicates.
    if (part.value === "") return reject("key", `${expression.source.trim()} is empty; to allow that, add || 'none'`);
    key.push(part.value);
  }
  const given: [string, string][] = [];
  for (const [name, template] of plan.inputs) {
    const result = evaluateTemplate(template, request);
    if (!result.ok) return reject(`inputs.${name}`, result.message);
    if (result.value.includes("\0"))
      return reject(
        `inputs.${name}`,
        "the value contains a NUL character, which a step cannot receive; use toJSON(...)",
      );
    given.push([name, result.value]);
  }
  const typed = inputValues(plan.declared, Object.fromEntries(given), "the Workflow", "on.webhook.inputs");
  if (!typed.ok) return { kind: "reject", message: formatErrors(typed.errors, 3) };
  const inputs = Object.entries(typed.values).filter(([name]) => plan.inputs.has(name));
  return { kind: "start", inputs: Object.fromEntries(inputs), key };
}
