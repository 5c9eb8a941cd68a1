/** The part of docs/reference/expressions.md that the generator uses. */
import { propertiesOf } from "#util/json.ts";

export type Contexts = Readonly<Record<string, unknown>>;
export type Strings = Record<string, string>;

/** The values of the status functions. */
export interface Status {
  readonly success: boolean;
  readonly failure: boolean;
  readonly cancelled: boolean;
}

/** A value or an artifact is missing or invalid, which fails the step or job that needs it. */
export class EvaluationError extends Error {}

/** Returns undefined instead of throwing an {@link EvaluationError}. */
export function tryEvaluate<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (error instanceof EvaluationError) return undefined;
    throw error;
  }
}

export const looselyEqual = (a: unknown, b: unknown): boolean => String(a).toLowerCase() === String(b).toLowerCase();

/** The text `false` is neither true nor false. */
function isTrue(value: unknown): boolean {
  if (typeof value === "string" && looselyEqual(value, false))
    throw new EvaluationError("false is used as a condition");
  return Boolean(value);
}

/** In ascending order of precedence. */
const operators: readonly (readonly [string, (a: unknown, b: unknown) => unknown])[] = [
  ["||", (a, b) => a || b],
  ["&&", (a, b) => (isTrue(a) ? b : a)],
  ["==", looselyEqual],
  ["!=", (a, b) => !looselyEqual(a, b)],
];

function evaluate(expression: string, contexts: Contexts, status?: Status): unknown {
  const tokens = [...(expression.match(/'[^']*'|[\w.*-]+(\(\))?|[=!]=|&&|\|\||\S/g) ?? [])];
  function binary(level: number): unknown {
    const [symbol, apply] = operators[level] ?? [];
    if (apply === undefined) return operand();

    let value = binary(level + 1);
    while (tokens[0] === symbol && tokens.shift()) value = apply(value, binary(level + 1));
    return value;
  }

  function operand(): unknown {
    const token = tokens.shift() ?? "";
    if (token === "!") return !isTrue(operand());
    if (token === "fromJSON") return fromJson(operand());
    if (token === "join") return [operand()].flat().join();
    if (token.endsWith("()")) return token === "always()" || Reflect.get(status ?? {}, token.slice(0, -2));
    if (token.startsWith("'")) return token.slice(1, -1);
    if (/^(\d+|true|false)$/.test(token)) return JSON.parse(token);
    if (token !== "(") return lookUp(token, contexts);

    const value = binary(0);
    tokens.shift();
    return value;
  }

  const value = binary(0);
  if (tokens.length > 0) throw new Error(`the interpreter does not support the expression "${expression}"`);
  return value;
}

function fromJson(text: unknown): unknown {
  if (!text) throw new EvaluationError("an empty string is not JSON");
  return JSON.parse(String(text));
}

/** A missing output has no value if its step or job succeeded, and is otherwise an empty string. */
function lookUp(path: string, contexts: Contexts): unknown {
  const [list = "", member] = path.split(".*.");
  if (member !== undefined) return (lookUp(list, contexts) as Contexts[]).map((item) => lookUp(member, item));

  const read = (keys: string[]) => keys.reduce<unknown>((value, key) => propertiesOf(value)[key], contexts);
  const keys = path.split(".");
  return read(keys) ?? (read([...keys.slice(0, 2), "hasAllOutputs"]) ? undefined : "");
}

export const hasStatusFunction = (condition: unknown): boolean => /\w\(\)/.test(String(condition));

/** @throws EvaluationError if an `if` has no value, which fails its step */
export const evaluateIf = (condition: unknown, contexts: Contexts, status?: Status): boolean =>
  isTrue(evaluate(String(condition ?? true), contexts, status));

/** Evaluates an `if`. A condition without a value does not skip its step, because the step fails instead. */
export function holds(condition: unknown, contexts: Contexts, status: Status): boolean {
  return (
    (hasStatusFunction(condition) || status.success) &&
    (tryEvaluate(() => evaluateIf(condition, contexts, status)) ?? true)
  );
}

/** Replaces the expressions in a string. */
export function render(template: unknown, contexts: Contexts): string {
  return String(template).replaceAll(/\$\{\{(.*?)\}\}/g, (_, expression: string) => {
    const value = evaluate(expression, contexts);
    if (value === undefined) throw new EvaluationError(`${expression} has no value`);
    return typeof value === "object" ? JSON.stringify(value) : String(value);
  });
}

export const renderAll = (templates: Contexts | undefined, contexts: Contexts): Strings =>
  Object.fromEntries(Object.entries(templates ?? {}).map(([key, template]) => [key, render(template, contexts)]));
