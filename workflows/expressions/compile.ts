import type { Expr } from "@actions/expressions";
import { tooLong } from "#api/validation/rule.ts";
import type { FieldError } from "../compile/field-error.ts";
import { type Progress, statusFunctions } from "./functions.ts";
import { limits } from "./limits.ts";
import { parseExpression } from "./parse.ts";
import { located } from "./position.ts";
import { type Reference, resolveReferences } from "./resolve.ts";
import type { Scope } from "./scopes.ts";
import { type SecretReference, secretNamedBy } from "./secrets.ts";
import { type Span, splitTemplate } from "./template.ts";
import { checkTypes, type ValueType } from "./types.ts";

/**
 * A compiled `${{ ... }}`. Each value that it needs at run time is either known to exist or is named in an error if
 * missing.
 */
export interface Expression extends Span {
  readonly tree: Expr;
  readonly references: ReadonlyMap<Expr, Reference>;
  /** The types of the nodes, where they are known. Absent if the rules for Booleans do not apply in its scope. */
  readonly types?: ReadonlyMap<Expr, ValueType>;
  /** Set if the expression is `secrets.NAME`, in which case its tree is meaningless. */
  readonly secret?: SecretReference;
  /** Set if the expression follows the rules of another dialect. Both methods throw if the evaluation fails. */
  readonly evaluator?: {
    text(contexts: Readonly<Record<string, unknown>>): string;
    holds(contexts: Readonly<Record<string, unknown>>, progress?: Progress): boolean;
  };
}

/** A string and its expressions, in order. The text between them is literal. */
export interface Template {
  readonly text: string;
  readonly expressions: readonly Expression[];
}

/** A whole `if`, or a boolean field. */
export interface Condition {
  /** The text of the field, for positions in messages. */
  readonly text: string;
  readonly expression: Expression;
  /**
   * Whether it calls success(), failure(), always() or cancelled(). If not, an `if` implies `success() &&`, as on
   * GitHub.
   */
  readonly asksStatus: boolean;
}

export interface CompileResult {
  /** If there are errors, contains only the expressions that compiled. */
  readonly template: Template;
  readonly errors: readonly FieldError[];
}

const unclosed = "Add }} at the end of the expression.";

/**
 * Compiles the `${{ }}` expressions of one field.
 *
 * @param path the field's path, for errors
 * @param secrets where in the string a secret may appear
 */
export function compileTemplate(
  text: string,
  scope: Scope,
  path: string,
  secrets?: "alone" | "anywhere",
): CompileResult {
  if (!text.includes("${{")) return { template: { text, expressions: [] }, errors: [] };

  const split = splitTemplate(text);
  if (!split.ok) {
    const error = located(path, text, split.offset, { message: split.message, advice: unclosed });
    return { template: { text, expressions: [] }, errors: [error] };
  }

  const expressions: Expression[] = [];
  const errors: FieldError[] = [];
  if (split.spans.length > limits.expressionsInField) {
    const message = `there are ${split.spans.length} expressions, but the limit is ${limits.expressionsInField}`;
    errors.push(tooLong(path, message, "Replace repeated expressions with one variable in the script."));
  }

  for (const span of split.spans.slice(0, limits.expressionsInField)) {
    const mayBeSecret = secrets === "anywhere" || (secrets === "alone" && span.end - span.start === text.length);
    const secret = mayBeSecret ? secretNamedBy(span.source) : undefined;
    const compiled = compileSpan(secret ? { ...span, source: "null" } : span, text, scope, path);
    if (compiled.ok) expressions.push(secret ? { ...compiled.expression, ...span, secret } : compiled.expression);
    else errors.push(...compiled.errors);
  }

  return { template: { text, expressions }, errors };
}

export type ConditionResult =
  | { readonly ok: true; readonly condition: Condition }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/** Compiles a field that consists of a single expression, with or without `${{ }}` around it. */
export function compileCondition(text: string, scope: Scope, path: string): ConditionResult {
  const span = wholeSpan(text);
  if ("message" in span) return { ok: false, errors: [located(path, text, span.offset, span)] };

  const compiled = compileSpan(span, text, scope, path);
  if (!compiled.ok) return compiled;

  const asksStatus = statusFunctions.some((name) => compiled.functions.has(name.toLowerCase()));
  return { ok: true, condition: { text, expression: compiled.expression, asksStatus } };
}

function wholeSpan(text: string): Span | { offset: number; message: string; advice: string } {
  if (!text.includes("${{")) return { start: 0, end: text.length, source: text, sourceStart: 0 };

  const split = splitTemplate(text);
  if (!split.ok) return { offset: split.offset, message: split.message, advice: unclosed };

  const [span, second] = split.spans;
  const rest = span === undefined ? "" : `${text.slice(0, span.start)}${text.slice(span.end)}`;
  if (span !== undefined && rest.trim() === "") return span;
  // GitHub treats such a string as true, whatever the expression evaluates to.
  return {
    offset: second?.start ?? span?.start ?? 0,
    message: "a condition must be a single expression, with no text around it",
    advice: "Remove ${{ and }}. The whole field is evaluated as an expression.",
  };
}

type Compiled =
  | { readonly ok: true; readonly expression: Expression; readonly functions: ReadonlySet<string> }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

function compileSpan(span: Span, text: string, scope: Scope, path: string): Compiled {
  const parsed = parseExpression(span.source, scope);
  const { references, errors, functions } = parsed.ok
    ? resolveReferences(parsed.tree, scope)
    : { references: new Map(), errors: [parsed], functions: new Set<string>() };
  const typed = parsed.ok && scope.types ? checkTypes(parsed.tree, references, scope.types) : undefined;
  const problems = errors.length > 0 ? errors : (typed?.errors ?? []);
  if (parsed.ok && problems.length === 0) {
    const expression = { ...span, tree: parsed.tree, references, ...(typed && { types: typed.types }) };
    return { ok: true, expression, functions };
  }

  return { ok: false, errors: problems.map((error) => located(path, text, span.sourceStart + error.offset, error)) };
}
