import { data, Evaluator, type Expr } from "@actions/expressions";
import {
  type Binary,
  type ContextAccess,
  type FunctionCall,
  Grouping,
  IndexAccess,
  Literal,
  type Logical,
  type Unary,
} from "@actions/expressions/ast";
import { TokenType } from "@actions/expressions/lexer";
import { errorMessage } from "#util/error-message.ts";
import { listOf } from "../compile/field-error.ts";
import type { Condition, Expression, Template } from "./compile.ts";
import { fromData, isStructured, toExactData } from "./data.ts";
import { isEqual } from "./equal.ts";
import { functions, type Progress, withStatus } from "./functions.ts";
import { limits } from "./limits.ts";
import { positionAt } from "./position.ts";
import { isOr, type Reference } from "./resolve.ts";
import { SecretInExpression } from "./secrets.ts";
import { same } from "./shape.ts";
import { isFalseText } from "./types.ts";

/** The run-time values of the contexts as plain JSON, such as `{steps: {build: {outputs: {tag: "v1"}}}}`. */
export interface ContextValues {
  readonly [name: string]: unknown;
}

export type EvaluationResult =
  | { readonly ok: true; readonly value: string }
  /** `message` names the expression and the member that is missing; the reason is always ExpressionFailed. */
  | { readonly ok: false; readonly message: string };

/** Thrown for a name that does not exist at run time. Only `||` catches it. */
class MissingValue extends Error {
  override readonly name = "MissingValue";
}

/**
 * Evaluates one expression to a string. A missing value is an error instead of an empty string. Use `a || 'default'` to
 * allow it.
 *
 * @param text the field's text, for positions in messages
 * @param functionTable the implementations of the functions
 */
export function evaluateExpression(
  expression: Expression,
  values: ContextValues,
  text: string,
  functionTable = functions,
): EvaluationResult {
  const failed = (error: unknown): EvaluationResult => ({ ok: false, message: errorAt(expression, text, error) });
  try {
    if (expression.evaluator) return { ok: true, value: expression.evaluator.text(values) };

    const result = new StrictEvaluator(expression, values, functionTable).evaluate();
    const [context, input] = expression.references.get(expression.tree)?.path ?? [];
    if (isStructured(result) && context === "inputs" && input !== undefined)
      return failed(`the input is an artifact; download it with artifacts: [{from: inputs.${input}, path: PATH}]`);
    if (isStructured(result)) return failed("the value is an object or a list; wrap it in toJSON(...)");
    // Only some combinations of a matrix have the member.
    if (result.kind === data.Kind.Null && isOfMatrix(expression)) return { ok: true, value: "" };
    if (result.kind === data.Kind.Null)
      return failed("the value is null; use (...) || 'default' to provide a fallback");

    const value = result.coerceString();
    if (value.length <= limits.valueLength) return { ok: true, value };
    return failed(`the value is longer than ${limits.valueLength} characters`);
  } catch (error) {
    return failed(error);
  }
}

/** Returns why an expression has no value, or undefined if it has a value or fails for another reason. */
export function whyMissing(expression: Expression, values: ContextValues): string | undefined {
  try {
    const isNull = new StrictEvaluator(expression, values).evaluate().kind === data.Kind.Null;
    return isNull ? `${expression.source.trim()} is missing or null` : undefined;
  } catch (error) {
    return missingValueIn(error)?.message;
  }
}

function missingValueIn(error: unknown): MissingValue | undefined {
  // The engine wraps errors that an index throws.
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  return cause instanceof MissingValue ? cause : undefined;
}

export type EvaluatedValue =
  | { readonly ok: true; readonly value: unknown }
  /** See {@link EvaluationResult}. */
  | { readonly ok: false; readonly message: string };

/** Evaluates one expression to a JSON value. A missing value is an error here too. */
export function evaluateValue(expression: Expression, values: ContextValues, text: string): EvaluatedValue {
  try {
    return { ok: true, value: fromData(new StrictEvaluator(expression, values).evaluate()) };
  } catch (error) {
    return { ok: false, message: errorAt(expression, text, error) };
  }
}

/**
 * Replaces every expression in a string with its value. Do not use it for scripts, which receive values as variables.
 */
export function evaluateTemplate(
  template: Template,
  values: ContextValues,
  functionTable = functions,
): EvaluationResult {
  let out = "";
  let from = 0;
  for (const expression of template.expressions) {
    const result = evaluateExpression(expression, values, template.text, functionTable);
    if (!result.ok) return result;

    out += template.text.slice(from, expression.start) + result.value;
    from = expression.end;
  }

  return { ok: true, value: out + template.text.slice(from) };
}

export type ConditionResult =
  | { readonly ok: true; readonly holds: boolean }
  /** See {@link EvaluationResult}. */
  | { readonly ok: false; readonly message: string };

/**
 * Evaluates a condition. As on GitHub, an output that was never written is null here, so `steps.a.outputs.x == 'yes'`
 * is false.
 *
 * @param progress only given for an `if`; a condition without status functions is only evaluated if everything so far
 * has succeeded
 */
export function evaluateCondition(condition: Condition, values: ContextValues, progress?: Progress): ConditionResult {
  if (progress !== undefined && !condition.asksStatus && !progress.success) return { ok: true, holds: false };

  const { expression, text } = condition;
  try {
    if (expression.evaluator) return { ok: true, holds: expression.evaluator.holds(values, progress) };

    const functionTable = progress === undefined ? functions : withStatus(progress);
    const evaluator = new LenientEvaluator(expression, values, functionTable);
    return { ok: true, holds: evaluator.isTrue(evaluator.evaluate()) };
  } catch (error) {
    return { ok: false, message: errorAt(expression, text, error) };
  }
}

/** Reports whether the expression is a single `matrix` value, at any depth. */
function isOfMatrix({ tree, references }: Expression): boolean {
  let node = tree;
  while (node instanceof Grouping) node = node.group;
  for (; node instanceof IndexAccess; node = node.expr) if (references.get(node)?.path[0] === "matrix") return true;
  return false;
}

function errorAt(expression: Expression, text: string, error: unknown): string {
  const { line, column } = positionAt(text, expression.start);
  const message = errorMessage(error);
  return `${text.slice(expression.start, expression.end)} at ${line}:${column}: ${message}`;
}

/** Extends the engine with strict context lookups. Only own members count, and a missing member is an error. */
class StrictEvaluator extends Evaluator {
  readonly #references: ReadonlyMap<Expr, Reference>;
  readonly #values: ContextValues;
  readonly #rejectsFalseText: boolean;

  constructor(expression: Expression, values: ContextValues, functionTable = functions) {
    super(expression.tree, new data.Dictionary(), functionTable);
    this.#references = expression.references;
    this.#values = values;
    this.#rejectsFalseText = expression.types !== undefined;
  }

  /** Uses a value as a condition. The string `false` can mean "no" or "not empty", so it is an error. */
  isTrue(value: data.ExpressionData): boolean {
    if (this.#rejectsFalseText && value instanceof data.StringData && isFalseText(value.value)) {
      throw new Error(
        `the string '${value.value}' is used as a condition; write VALUE == 'true' to test a Boolean, or VALUE != '' to test whether it is set`,
      );
    }

    return isTruthy(value);
  }

  override visitUnary(node: Unary): data.ExpressionData {
    return new data.BooleanData(!this.isTrue(this.eval(node.expr)));
  }

  override visitContextAccess(node: ContextAccess): data.ExpressionData {
    const reference = this.#references.get(node);
    if (reference === undefined) throw new Error(`${node.name.lexeme} cannot be used as a value`);
    return this.valueAt(reference.path);
  }

  protected valueAt(path: readonly string[]): data.ExpressionData {
    try {
      return toExactData(this.#lookUp(path));
    } catch (error) {
      if (error instanceof MissingValue && isEmptyWhenMissing(path, this.#values)) return new data.StringData("");
      throw error;
    }
  }

  override visitIndexAccess(node: IndexAccess): data.ExpressionData {
    const reference = this.#references.get(node);
    if (reference?.itemPath) return withEmptyValues(this.valueAt(reference.path), reference.itemPath);
    if (reference !== undefined) return this.valueAt([...reference.path, ...this.#computedKey(reference.path, node)]);
    return super.visitIndexAccess(node);
  }

  override visitBinary(node: Binary): data.ExpressionData {
    const { type } = node.operator;
    if (type !== TokenType.EQUAL_EQUAL && type !== TokenType.BANG_EQUAL) return super.visitBinary(node);

    const holds = isEqual(this.eval(node.left), this.eval(node.right));
    return new data.BooleanData(holds === (type === TokenType.EQUAL_EQUAL));
  }

  /** In `a || b`, a missing name in `a` counts as no value, because the author provided a fallback. */
  override visitLogical(node: Logical): data.ExpressionData {
    for (const arg of node.args.slice(0, -1)) {
      const value = isOr(node) ? this.#optional(arg) : this.eval(arg);
      // `||` passes the string `false` on, so that it can still provide a fallback.
      if (value !== undefined && (isOr(node) ? isTruthy(value) : !this.isTrue(value))) return value;
    }

    const last = node.args.at(-1);
    if (last === undefined) throw new Error(`${node.operator.lexeme} without operands`);
    return this.eval(last);
  }

  /** `case(...)` evaluates only the selected branch. */
  override visitFunctionCall(node: FunctionCall): data.ExpressionData {
    if (node.functionName.lexeme.toLowerCase() !== "case") return super.visitFunctionCall(node);

    for (let index = 0; index + 1 < node.args.length; index += 2) {
      const [condition, value] = node.args.slice(index, index + 2);
      if (condition === undefined || value === undefined) break;

      const conditionValue = this.eval(condition);
      if (!(conditionValue instanceof data.BooleanData)) throw new Error("a condition in case() must be true or false");
      if (conditionValue.value) return this.eval(value);
    }

    const last = node.args.at(-1);
    if (last === undefined) throw new Error("case without arguments");
    return this.eval(last);
  }

  #optional(node: Expr): data.ExpressionData | undefined {
    try {
      return this.eval(node);
    } catch (error) {
      if (missingValueIn(error)) return undefined;
      throw error;
    }
  }

  #lookUp(path: readonly string[]): unknown {
    let value: unknown = this.#values;
    const walked: string[] = [];
    for (const name of path) {
      value = member(value, name, walked.join("."));
      walked.push(name);
    }

    return value;
  }

  /** If a reference to all values has its own index, the key comes from that index. */
  #computedKey(path: readonly string[], node: IndexAccess): string[] {
    if (node.index instanceof Literal) return [];

    const key = this.eval(node.index);
    if (key.kind === data.Kind.String) return [key.coerceString()];
    throw new Error(`the key after ${path.join(".")} is not a string`);
  }
}

/** Evaluates conditions, in which a missing name has no value instead of being an error. */
class LenientEvaluator extends StrictEvaluator {
  protected override valueAt(path: readonly string[]): data.ExpressionData {
    try {
      return super.valueAt(path);
    } catch (error) {
      if (error instanceof MissingValue) return new data.Null();
      // GitHub's manual uses `if: env.TOKEN != ''` to check whether a secret is set.
      if (error instanceof SecretInExpression) return new data.StringData("***");
      throw error;
    }
  }
}

/**
 * Reports whether a missing value is an empty string. This applies to values that only some matrix combinations have,
 * and to outputs of a step or job that did not succeed and may not have written them.
 */
function isEmptyWhenMissing([context = "", name, outputs, key]: readonly string[], values: ContextValues): boolean {
  if (context === "matrix") return name !== undefined;
  if (outputs !== "outputs" || key === undefined || name === undefined) return false;

  const members = values[context];
  if (typeof members !== "object" || members === null || !Object.hasOwn(members, name)) return false;

  const { result, outcome = result } = Reflect.get(members, name) as { outcome?: unknown; result?: unknown };
  return typeof outcome === "string" && outcome !== "success";
}

/**
 * Gives an empty string to each item that lacks a value. A wildcard would omit these items, and shift the later values.
 */
function withEmptyValues(list: data.ExpressionData, [map = "", key]: readonly string[]): data.ExpressionData {
  if (key === undefined || !(list instanceof data.Array)) return list;

  for (const item of list.values()) {
    const values = item instanceof data.Dictionary ? item.get(map) : undefined;
    if (values instanceof data.Dictionary && values.get(key) === undefined) values.add(key, new data.StringData(""));
  }

  return list;
}

function member(value: unknown, name: string, parent: string): unknown {
  if (typeof value === "object" && value !== null) {
    if (Object.hasOwn(value, name)) return Reflect.get(value, name);

    const other = Object.keys(value).find((key) => same(key, name));
    if (other !== undefined) return Reflect.get(value, other);
    throw new MissingValue(`${parent} has no "${name}"; available keys: ${listOf(Object.keys(value))}`);
  }

  throw new MissingValue(`${parent} has no "${name}"`);
}

export function isTruthy(value: data.ExpressionData): boolean {
  switch (value.kind) {
    case data.Kind.Null:
      return false;
    case data.Kind.Boolean:
    case data.Kind.String:
      return Boolean(value instanceof data.BooleanData ? value.value : value.coerceString());
    case data.Kind.Number:
      return value.number() !== 0 && !Number.isNaN(value.number());
    default:
      return true;
  }
}
