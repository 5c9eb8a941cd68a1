/**
 * Expressions with GitHub's semantics: a missing value is null. The controller, the linter and the step runner share
 * this code.
 */
import { data, Evaluator, type Expr, Lexer, Parser } from "@actions/expressions";
import type { Binary, ContextAccess, FunctionCall } from "@actions/expressions/ast";
import type { FunctionDefinition } from "@actions/expressions/funcs/info";
import { TokenType } from "@actions/expressions/lexer";
import { truthy } from "@actions/expressions/result";
import { errorMessage } from "#util/error-message.ts";
import { fromData, toData } from "#workflows/expressions/data.ts";
import { isEqual } from "#workflows/expressions/equal.ts";
import { functions, type Progress, withStatus } from "#workflows/expressions/functions.ts";
import { limits } from "#workflows/expressions/limits.ts";
import { type Span, splitTemplate } from "#workflows/expressions/template.ts";
import { callsStatusFunction } from "#workflows/expressions/usage.ts";
import type { Json, Scalar } from "#workflows/step-runner/protocol.ts";

/** An expression is invalid, or its evaluation failed. The message quotes the expression. */
export class GithubExpressionError extends Error {
  override readonly name = "GithubExpressionError";
}

export interface EvaluationScope {
  /** The contexts, by their lowercase names. A context that is missing is null. */
  readonly contexts: Readonly<Record<string, unknown>>;
  /** The results of the status functions. By default, everything has succeeded. */
  readonly progress?: Progress;
  readonly hashFiles?: (patterns: readonly string[]) => string;
}

const contextNames = "github inputs vars needs matrix strategy env steps job jobs runner secrets".split(" ");
const extraFunctions = [
  { name: "always", minArgs: 0, maxArgs: 0 },
  { name: "cancelled", minArgs: 0, maxArgs: 0 },
  { name: "success", minArgs: 0, maxArgs: 255 },
  { name: "failure", minArgs: 0, maxArgs: 255 },
  { name: "hashFiles", minArgs: 1, maxArgs: 255 },
];
const succeeded: Progress = { success: true, failure: false, cancelled: false };

function quoting<T>(source: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof GithubExpressionError) throw error;
    throw new GithubExpressionError(`\${{ ${source.trim().slice(0, 200)} }}: ${errorMessage(error)}`);
  }
}

/** GitHub accepts any Unicode space between tokens, such as a no-break space, but the published lexer does not. */
const plainSpaces = (source: string): string =>
  source.replace(/'[^']*'|\s/g, (match) => (match.startsWith("'") ? match : " "));

/** Parses the text between `${{` and `}}`. */
export function parseSource(source: string): Expr {
  return quoting(source, () => {
    const tree: Expr | undefined = new Parser(
      new Lexer(plainSpaces(source)).lex().tokens,
      contextNames,
      extraFunctions,
    ).parse();
    if (tree === undefined) throw new Error("the expression is empty");
    return tree;
  });
}

/** Finds the expressions in a string. */
export function spansOf(text: string): readonly Span[] {
  const split = splitTemplate(text);
  if (!split.ok) throw new GithubExpressionError(split.message);
  return split.spans;
}

/** Evaluates a parsed expression, or a part of one. */
export function evaluateTree(tree: Expr, scope: EvaluationScope): data.ExpressionData {
  return new GithubEvaluator(tree, scope).evaluate();
}

/** Evaluates the text between `${{` and `}}`. */
export function evaluateSource(source: string, scope: EvaluationScope): data.ExpressionData {
  return quoting(source, () => evaluateTree(parseSource(source), scope));
}

/** Converts a scalar to a string, and replaces each expression with its value. Do not use this function for scripts. */
export function evaluateString(value: Scalar | undefined, scope: EvaluationScope): string {
  if (typeof value !== "string") return toData(value).coerceString();

  let result = "";
  let from = 0;
  for (const { start, end, source } of spansOf(value)) {
    result += value.slice(from, start) + evaluateSource(source, scope).coerceString();
    if (result.length > limits.valueLength)
      throw new GithubExpressionError(`the value is longer than ${limits.valueLength} characters`);

    from = end;
  }

  return result + value.slice(from);
}

/** Returns the expression that a string consists of, or undefined if the string contains anything else. */
export function wholeExpression(text: string): string | undefined {
  const [first] = spansOf(text);
  return first?.start === 0 && first.end === text.length ? first.source : undefined;
}

/**
 * Evaluates all expressions in a value. A string that consists of one expression can evaluate to a value of any type.
 */
export function evaluateJson(value: unknown, scope: EvaluationScope): Json {
  if (typeof value === "string") {
    const whole = wholeExpression(value);
    return whole === undefined ? evaluateString(value, scope) : (fromData(evaluateSource(whole, scope)) as Json);
  }

  if (typeof value !== "object" || value === null) return (value ?? null) as Json;
  // As on GitHub, an item that evaluates to a list is spliced into the list around it.
  if (Array.isArray(value))
    return value.flatMap((item) =>
      typeof item === "string" ? evaluateJson(item, scope) : [evaluateJson(item, scope)],
    );
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, member]): [string, Json][] => {
      const result = evaluateJson(member, scope);
      if (!isInsert(key)) return [[evaluateString(key, scope), result]];
      if (typeof result === "object" && !Array.isArray(result)) return Object.entries(result ?? {});
      throw new GithubExpressionError(`the value of ${key} must be a mapping`);
    }),
  );
}

const isInsert = (key: string): boolean => /^\$\{\{\s*insert\s*\}\}$/.test(key);

/**
 * Returns the expression of an `if`. As on GitHub, text around `${{ }}` makes the condition a string, which is true
 * unless it is empty.
 */
export function conditionSource(condition: Scalar | undefined): string {
  const text = String(condition ?? "");
  if (text.trim() === "") return "success()";

  const spans = spansOf(text);
  if (spans.length === 0) return text;

  const literal = (from: number, to?: number) => text.slice(from, to).replace(/['{}]/g, "$&$&");
  const pattern = spans.map(({ start }, index) => `${literal(spans[index - 1]?.end ?? 0, start)}{${index}}`).join("");
  const values = spans.map(({ source }) => source).join(", ");
  return wholeExpression(text) ?? `format('${pattern}${literal(spans.at(-1)?.end ?? 0)}', ${values})`;
}

/** Evaluates an `if`. A condition without a status function is only true if everything so far has succeeded. */
export function evaluateIf(condition: Scalar | undefined, scope: EvaluationScope): boolean {
  const source = conditionSource(condition);
  if (!(scope.progress ?? succeeded).success && !callsStatusFunction(parseSource(source))) return false;
  return truthy(evaluateSource(source, scope));
}

/** Parses the expressions in all keys and strings of a value. */
export function expressionsIn(value: unknown): Expr[] {
  if (typeof value === "string") return isInsert(value) ? [] : spansOf(value).map(({ source }) => parseSource(source));
  return typeof value === "object" && value !== null ? Object.entries(value).flat().flatMap(expressionsIn) : [];
}

function functionsOf({ progress = succeeded, hashFiles }: EvaluationScope): Map<string, FunctionDefinition> {
  const call = (...patterns: data.ExpressionData[]) => {
    if (hashFiles === undefined) throw new Error("hashFiles is only available in steps");
    return new data.StringData(hashFiles(patterns.map((pattern) => pattern.coerceString())));
  };

  return new Map([
    ...functions,
    ...withStatus(progress),
    ["hashfiles", { name: "hashFiles", minArgs: 1, maxArgs: 255, call }],
  ]);
}

class GithubEvaluator extends Evaluator {
  readonly #contexts: EvaluationScope["contexts"];

  constructor(tree: Expr, scope: EvaluationScope) {
    super(tree, new data.Dictionary(), functionsOf(scope));
    this.#contexts = scope.contexts;
  }

  /** Converts only the contexts that the expression reads. */
  override visitContextAccess({ name }: ContextAccess): data.ExpressionData {
    return toData(this.#contexts[name.lexeme.toLowerCase()]);
  }

  override visitBinary(node: Binary): data.ExpressionData {
    const { type } = node.operator;
    if (type !== TokenType.EQUAL_EQUAL && type !== TokenType.BANG_EQUAL) return super.visitBinary(node);
    return new data.BooleanData(
      isEqual(this.eval(node.left), this.eval(node.right)) === (type === TokenType.EQUAL_EQUAL),
    );
  }

  /** `case` evaluates only the value that it selects. */
  override visitFunctionCall(node: FunctionCall): data.ExpressionData {
    if (node.functionName.lexeme.toLowerCase() !== "case") return super.visitFunctionCall(node);

    const { args } = node;
    const selected = args.find((_, index) => index % 2 === 1 && this.#holds(args[index - 1])) ?? args.at(-1);
    return selected === undefined ? new data.Null() : this.eval(selected);
  }

  #holds(condition: Expr | undefined): boolean {
    const value = condition && this.eval(condition);
    if (value instanceof data.BooleanData) return value.value;
    throw new Error("a condition in case() must be true or false");
  }
}
