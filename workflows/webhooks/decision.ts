/** Decides what `on.webhook` does with a request. Each value reaches its input exactly, or the request is rejected. */
import { data } from "@actions/expressions";
import type { FunctionDefinition } from "@actions/expressions/funcs/info";
import { isRounded } from "#util/rounding.ts";
import { formatErrors } from "../compile/field-error.ts";
import type { Template } from "../expressions/compile.ts";
import { isStructured } from "../expressions/data.ts";
import { evaluateCondition, evaluateExpression, evaluateTemplate, whyMissing } from "../expressions/evaluate.ts";
import { functions } from "../expressions/functions.ts";
import { type InputPlan, type InputValue, inputValues, maxInputLength, storedInput } from "../inputs/inputs.ts";
import type { WebhookPlan } from "./trigger.ts";

export type WebhookRequest = { readonly body: unknown; readonly headers: Readonly<Record<string, string>> };

export type WebhookDecision =
  | { readonly kind: "skip" }
  | { readonly kind: "reject"; readonly message: string }
  | {
      readonly kind: "start";
      /** Omits the inputs that keep their default. */
      readonly inputs: Readonly<Record<string, InputValue>>;
      /** The values of the key's expressions. Empty if the trigger has no key. */
      readonly key: readonly string[];
    };

type Result<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly message: string };

const failed = (message: string): Result<never> => ({ ok: false, message });

/** @param isAuthenticated reports whether a token or the signature covers a header, whose name is in lower case */
export function evaluateWebhook(
  plan: WebhookPlan,
  request: WebhookRequest,
  isAuthenticated: (header: string) => boolean,
): WebhookDecision {
  const reject = (field: string, message: string): WebhookDecision => ({
    kind: "reject",
    message: `on.webhook.${field}: ${message}`,
  });
  const condition = plan.condition && evaluateCondition(plan.condition, request);
  if (condition?.ok === false) return reject("if", condition.message);
  if (condition?.holds === false) return { kind: "skip" };

  const key = plan.key && evaluateKey(plan.key, request, isAuthenticated);
  if (key?.ok === false) return reject("key", key.message);

  const providedInputs = new Map<string, string>();
  for (const [name, template] of plan.inputs) {
    const result = evaluateInput(template, plan.declared.get(name), request);
    if (!result.ok) return reject(`inputs.${name}`, result.message);
    if (result.value !== undefined) providedInputs.set(name, result.value);
  }

  const typed = inputValues(plan.declared, Object.fromEntries(providedInputs), "the Workflow", "on.webhook.inputs");
  if (!typed.ok) return { kind: "reject", message: formatErrors(typed.errors, 3) };

  const inputs = Object.entries(typed.values)
    .filter(([name]) => providedInputs.has(name))
    .map(([name, value]) => [name, storedInput(value)] as const);
  return { kind: "start", inputs: Object.fromEntries(inputs), key: key?.value ?? [] };
}

function evaluateKey(
  { expressions, text }: Template,
  request: WebhookRequest,
  isAuthenticated: (header: string) => boolean,
): Result<string[]> {
  const paths = expressions.flatMap(({ references }) => [...references.values()].map(({ path }) => path));
  const unsigned = paths.find(([context, name = ""]) => context === "headers" && !isAuthenticated(name.toLowerCase()));
  if (unsigned)
    return failed(`the signature does not cover ${unsigned.join(".")}; use a field of the body, or send a token`);

  const parts: string[] = [];
  for (const expression of expressions) {
    const part = evaluateExpression(expression, request, text, keyFunctions);
    if (!part.ok) return part;
    // A misspelled field after `*` is empty, and would turn different events into duplicates.
    if (part.value === "") return failed(`${expression.source.trim()} is empty; to allow that, add || 'none'`);

    parts.push(part.value);
  }

  return { ok: true, value: parts };
}

/** The value is undefined if the input keeps its default. */
function evaluateInput(
  template: Template,
  input: InputPlan | undefined,
  request: WebhookRequest,
): Result<string | undefined> {
  const result = evaluateTemplate(template, request, inputFunctions);
  if (result.ok) {
    const problem = problemWith(result.value, input);
    return problem === undefined ? result : failed(problem);
  }

  const soleExpression = template.expressions.find(({ start, end }) => end - start === template.text.length);
  const missing = soleExpression && whyMissing(soleExpression, request);
  if (missing === undefined) return result;
  if (input?.default === undefined) return failed(`${missing}; to make the field optional, give the input a default`);
  return { ok: true, value: undefined };
}

function problemWith(value: string, input: InputPlan | undefined): string | undefined {
  if (value.length > maxInputLength)
    return `the value has ${value.length} characters, but the limit is ${maxInputLength}; pass only the fields that the Workflow needs, or send smaller events`;
  if (value.includes("\0")) return "the value contains a NUL character, which a step cannot receive; use toJSON(...)";
  if (!value.isWellFormed()) return "the value contains an unpaired surrogate, which cannot be stored; use toJSON(...)";
  if (input?.type === "number" && Number.isFinite(Number(value)) && isRounded(value))
    return `${value} would be rounded to ${Number(value)}; give the input the type string`;
  return undefined;
}

type Value = data.ExpressionData;
type Functions = Map<string, FunctionDefinition>;

/**
 * Returns the functions, with the arguments of `join` and `format` changed. Both turn every object into the word
 * `Object`.
 */
function withArguments(changes: Record<"join" | "format", (args: Value[]) => Value[]>): Functions {
  const changed = new Map(functions);
  for (const [name, change] of Object.entries(changes)) {
    const original = functions.get(name);
    if (original) changed.set(name, { ...original, call: (...args) => original.call(...change(args)) });
  }

  return changed;
}

const joinedItems = ([list]: Value[]): Value[] => (list instanceof data.Array ? list.values() : list ? [list] : []);

function requireScalars(name: string, values: Value[]): void {
  if (values.some(isStructured)) throw new Error(`${name} cannot convert an object or a list; use toJSON(...)`);
}

const inputFunctions = withArguments({
  join(args) {
    requireScalars("join", joinedItems(args));
    return args;
  },
  format(args) {
    requireScalars("format", args);
    return args;
  },
});

const asJson = (value: Value): Value => functions.get("tojson")?.call(value) ?? value;

/** A key only has to differ between events, so it uses JSON wherever the usual result would be ambiguous. */
const keyFunctions = withArguments({
  join(args) {
    const separator = args[1]?.coerceString() ?? ",";
    const isAmbiguous = (item: Value) =>
      isStructured(item) || (args[0] instanceof data.Array && item.coerceString().includes(separator));
    return joinedItems(args).some(isAmbiguous) ? args.slice(0, 1).map(asJson) : args;
  },
  format: (args) => args.map((value) => (isStructured(value) ? asJson(value) : value)),
});
