/** Evaluates expressions, and keeps track of which parts of the result are written in a workflow file. */
import { data, type Expr } from "@actions/expressions";
import { ContextAccess, FunctionCall, Grouping, IndexAccess, Literal, Logical, Star } from "@actions/expressions/ast";
import { TokenType } from "@actions/expressions/lexer";
import { truthy } from "@actions/expressions/result";
import { limits } from "#workflows/expressions/limits.ts";
import { childrenOf } from "#workflows/expressions/usage.ts";
import type { Mapping, Scalar } from "#workflows/step-runner/protocol.ts";
import {
  type EvaluationScope,
  evaluateJson,
  evaluateSource,
  evaluateString,
  evaluateTree,
  parseSource,
  spansOf,
  wholeExpression,
} from "../expression.ts";
import { StepError } from "./step-error.ts";
import { isTrusted, mapValues, type Piece, stringOf, type Text, trustedText } from "./text.ts";

export interface TracingScope extends EvaluationScope {
  /**
   * Returns the pieces of the string at a path such as `["env", "NAME"]`, or whether the whole value at the path is
   * trusted.
   */
  originOf(path: readonly string[]): Text | boolean;
}

/** Replaces the expressions in a value from a workflow or action file. */
export function evaluateText(value: Scalar | undefined, scope: TracingScope): Text {
  if (typeof value !== "string") return trustedText(evaluateString(value, scope));

  const pieces: Piece[] = [];
  let from = 0;
  let length = value.length;
  for (const { start, end, source } of spansOf(value)) {
    const result = piecesOf(parseSource(source), evaluateSource(source, scope), scope);
    length += stringOf(result).length;
    if (length > limits.valueLength) throw new StepError(`a value is longer than ${limits.valueLength} characters`);

    const labelled = result.map((piece) => (piece.trusted ? piece : { ...piece, source: source.trim() }));
    pieces.push(...trustedText(value.slice(from, start)), ...labelled);
    from = end;
  }

  return [...pieces, ...trustedText(value.slice(from))].filter((piece) => piece.value !== "");
}

/** Evaluates an `env` or a `with`. */
export function evaluateMapping(
  mapping: Mapping | undefined,
  field: string,
  scope: TracingScope,
): Record<string, Text> {
  if (typeof mapping === "string") return evaluateWholeMapping(mapping, field, scope);
  return Object.fromEntries(
    Object.entries(mapping ?? {}).flatMap(([name, value]): [string, Text][] =>
      /^\$\{\{\s*insert\s*\}\}$/.test(name)
        ? Object.entries(evaluateMapping(value as Mapping, field, scope))
        : [[evaluateString(name, scope), evaluateText(value, scope)]],
    ),
  );
}

function evaluateWholeMapping(text: string, field: string, scope: TracingScope): Record<string, Text> {
  const source = wholeExpression(text);
  const result = evaluateJson(text, scope);
  if (source === undefined || typeof result !== "object" || Array.isArray(result)) {
    throw new StepError(`${field} must be a mapping, but ${text} is not`);
  }

  const trusted = isTrustedTree(parseSource(source), scope);
  return mapValues<unknown, Text>({ ...result }, (value, name) => {
    if (typeof value === "object" && value !== null) throw new StepError(`${field}.${name} must be a string`);
    return [{ value: String(value ?? ""), trusted }];
  });
}

function piecesOf(tree: Expr, value: data.ExpressionData, scope: TracingScope): Text {
  const origin = originOf(tree, value, scope);
  return typeof origin === "boolean" ? [{ value: value.coerceString(), trusted: origin }] : origin;
}

function isTrustedTree(tree: Expr, scope: TracingScope): boolean {
  const origin = originOf(tree, evaluateTree(tree, scope), scope);
  return typeof origin === "boolean" ? origin : isTrusted(origin);
}

/**
 * A value from outside can choose between trusted values, as in `inputs.fast && 'a' || 'b'`, and the result is still
 * trusted.
 */
function originOf(tree: Expr, value: data.ExpressionData, scope: TracingScope): Text | boolean {
  // Booleans, numbers and null cannot hold code.
  if (tree instanceof Literal || (value.primitive && !(value instanceof data.StringData))) return true;

  const selected = selectedBy(tree, scope);
  if (selected !== undefined) return originOf(selected, value, scope);

  const path = pathOf(tree, scope);
  if (path !== undefined) return scope.originOf(path);
  if (tree instanceof IndexAccess) return isTrustedTree(tree.expr, scope);
  if (isCall(tree, "hashfiles")) return true;

  const [pattern, ...args] = childrenOf(tree);
  if (isCall(tree, "format") && pattern !== undefined && isTrustedTree(pattern, scope)) {
    return formatted(evaluateTree(pattern, scope).coerceString(), args, scope);
  }

  return tree instanceof FunctionCall && tree.args.every((arg) => isTrustedTree(arg, scope));
}

const isCall = (tree: Expr, name: string): boolean =>
  tree instanceof FunctionCall && tree.functionName.lexeme.toLowerCase() === name;

/** Returns the operand whose value is the result of parentheses, `&&`, `||` or `case()`. */
function selectedBy(tree: Expr, scope: TracingScope): Expr | undefined {
  const holds = (operand: Expr | undefined) => operand !== undefined && truthy(evaluateTree(operand, scope));
  const operands = childrenOf(tree);
  if (tree instanceof Grouping) return tree.group;
  if (tree instanceof Logical) {
    return operands.find((operand) => holds(operand) === (tree.operator.type === TokenType.OR)) ?? operands.at(-1);
  }

  if (!isCall(tree, "case")) return undefined;
  return operands.find((_, index) => index % 2 === 1 && holds(operands[index - 1])) ?? operands.at(-1);
}

function pathOf(tree: Expr, scope: TracingScope): string[] | undefined {
  if (tree instanceof ContextAccess) return [tree.name.lexeme.toLowerCase()];
  if (!(tree instanceof IndexAccess) || tree.index instanceof Star) return undefined;

  const parent = pathOf(tree.expr, scope);
  return parent && [...parent, evaluateTree(tree.index, scope).coerceString()];
}

function formatted(pattern: string, args: readonly Expr[], scope: TracingScope): Text {
  const values = args.map((arg) => piecesOf(arg, evaluateTree(arg, scope), scope));
  return pattern.split(/(\{\{|\}\}|\{\d[^}]*\})/).flatMap((part, index) => {
    if (index % 2 === 0) return trustedText(part);
    return /\d/.test(part) ? (values[Number.parseInt(part.slice(1), 10)] ?? []) : trustedText(part.charAt(0));
  });
}
