import { type Expr, ExpressionError, Lexer, Parser } from "@actions/expressions";
import type { Token } from "@actions/expressions/lexer";
import { TokenType } from "@actions/expressions/lexer";
import { BoundedMap } from "#util/bounded-map.ts";
import { errorMessage } from "#util/error-message.ts";
import { listOf } from "../compile/field-error.ts";
import { functionNames, isFunction, isStatusFunction, ownFunctions, statusFunctions } from "./functions.ts";
import { limits } from "./limits.ts";
import type { Scope } from "./scopes.ts";
import { secretAdvice } from "./secrets.ts";
import { same } from "./shape.ts";

/** All contexts that are available in any scope. */
const contextNames = new Set(["inputs", "env", "needs", "jobs", "steps", "matrix", "strategy", "run", "job"]);

/** The syntax tree of an expression. Each token's `column` is its offset in the text, and its `line` is 0. */
export type ParseResult =
  | { readonly ok: true; readonly tree: Expr }
  | { readonly ok: false; readonly offset: number; readonly message: string; readonly advice?: string };

/**
 * Parses one expression with GitHub's engine, and works around the engine's bugs: columns after a multi-line string,
 * strings with more than one doubled quote, and functions that exist on every JavaScript object.
 *
 * @param scope the names that `a.b.c` may start with, and whether status functions are allowed
 */
export function parseExpression(source: string, scope: Scope): ParseResult {
  if (source.length > maxCachedLength) return parse(source, scope);

  const key = `${scope.location}\n${scope.files}\n${[...scope.contexts.keys()]}\n${source}`;
  const result = cache.get(key) ?? parse(source, scope);
  cache.set(key, result);
  return result;
}

/**
 * Caches parse results. Workflows repeat expressions, and each workflow is compiled at admission, for its status, and
 * for each run.
 */
const cache = new BoundedMap<string, ParseResult>(2000);
/** Limiting the length of entries keeps the cache to a few megabytes. */
const maxCachedLength = 200;

function parse(source: string, scope: Scope): ParseResult {
  if (source.trim() === "") {
    return {
      ok: false,
      offset: 0,
      message: "the expression is empty",
      advice: "Put an expression between the braces.",
    };
  }

  if (source.length > limits.expressionLength) {
    return { ok: false, offset: 0, message: `the expression is longer than ${limits.expressionLength} characters` };
  }

  let tokens: Token[];
  try {
    tokens = new Lexer(source).lex().tokens;
  } catch (error) {
    return lexerError(error, source);
  }

  if (tokens.length > limits.expressionTokens) {
    return { ok: false, offset: 0, message: `the expression has more than ${limits.expressionTokens} tokens` };
  }

  locateTokens(tokens, source);
  const extraFunctions = [...(scope.status ? statusInfos : []), ...(scope.files ? [hashFilesInfo] : [])];
  const unknownToken = tokens.find(
    (token, index) =>
      token.type === TokenType.IDENTIFIER &&
      tokens[index + 1]?.type === TokenType.LEFT_PAREN &&
      tokens[index - 1]?.type !== TokenType.DOT &&
      !isFunction(token.lexeme) &&
      !extraFunctions.some(({ name }) => same(name, token.lexeme)),
  );
  if (unknownToken !== undefined) return unknownTokenError(unknownToken, scope);

  const contexts = [...scope.contexts.keys()];
  try {
    return { ok: true, tree: new Parser(tokens, contexts, [...ownFunctions, ...extraFunctions]).parse() };
  } catch (error) {
    if (error instanceof ExpressionError) return parserError(error, source, contexts, scope);
    return { ok: false, offset: 0, message: "the expression is nested too deeply" };
  }
}

const statusInfos = statusFunctions.map((name) => ({ name, minArgs: 0, maxArgs: 0 }));
const hashFilesInfo = { name: "hashFiles", minArgs: 1, maxArgs: 255 };

function unknownTokenError({ lexeme, range }: Token, scope: Scope): ParseResult {
  const offset = range.start.column;
  if (isStatusFunction(lexeme)) {
    const message = `${lexeme}() is not available in ${scope.location}`;
    return { ok: false, offset, message, advice: "Use it only in an if condition." };
  }

  if (same(lexeme, hashFilesInfo.name)) {
    const message = `${lexeme}() is only available in the inputs of a built-in action, such as actions/cache`;
    const advice = "Compute the hash in a step with `sha256sum FILES`, and pass it on as an output.";
    return { ok: false, offset, message, advice };
  }

  const names = [
    ...functionNames,
    ...(scope.status ? statusFunctions : []),
    ...(scope.files ? [hashFilesInfo.name] : []),
  ];
  return {
    ok: false,
    offset,
    message: `there is no function "${lexeme}"`,
    advice: foreignNames.get(lexeme.toLowerCase()) ?? `Available functions: ${listOf(names)}.`,
  };
}

/** Sets the tokens' offsets. Only white space separates tokens, so each starts at the next non-space character. */
function locateTokens(tokens: readonly Token[], source: string): void {
  let offset = 0;
  for (const token of tokens) {
    while (offset < source.length && /\s/.test(source[offset] ?? "") && !token.lexeme.startsWith(source[offset] ?? ""))
      offset++;
    const start = offset;
    offset += token.lexeme.length;
    token.range = { start: { line: 0, column: start }, end: { line: 0, column: offset } };
    if (token.type === TokenType.STRING) token.value = token.lexeme.slice(1, -1).replaceAll("''", "'");
  }
}

function lexerError(error: unknown, source: string): ParseResult {
  const text = errorMessage(error);
  const position = /Located at position (\d+)/.exec(text)?.[1];
  const offset = position === undefined ? 0 : Number(position) - 1;
  const character = source[offset] ?? "";
  if (character === "'") {
    return { ok: false, offset, message: "the string is not closed", advice: "End it with a single quote." };
  }

  if (character === '"') {
    return {
      ok: false,
      offset,
      message: "strings in expressions must use single quotes",
      advice: "Use 'text' instead.",
    };
  }

  const symbol = /^Unexpected symbol: '([^']*)'/.exec(text)?.[1] ?? character;
  return { ok: false, offset, message: `"${symbol}" is not valid in an expression` };
}

function parserError(error: ExpressionError, source: string, contexts: readonly string[], scope: Scope): ParseResult {
  const offset = Math.min(error.pos.column, source.length);
  const symbol = /'(.*)'$/s.exec(error.message)?.[1] ?? "";
  if (error.message.startsWith("Unrecognized named-value")) {
    return {
      ok: false,
      offset,
      message: contextNames.has(symbol.toLowerCase())
        ? `"${symbol}" is not available in ${scope.location}`
        : `unknown name "${symbol}"`,
      advice:
        foreignNames.get(symbol.toLowerCase()) ??
        `Available names: ${listOf(contexts)}. If you meant a string, put it in single quotes.`,
    };
  }

  if (error.message.startsWith("Unexpected end") || symbol === "EOF" || symbol === "") {
    return { ok: false, offset, message: "unexpected end of expression" };
  }

  if (error.message.startsWith("Unexpected symbol")) return { ok: false, offset, message: `unexpected "${symbol}"` };

  const [what = error.message] = error.message.split(":");
  return { ok: false, offset, message: `${what.charAt(0).toLowerCase()}${what.slice(1)} (${symbol})` };
}

/** Unsupported contexts of GitHub Actions, by lower-case name, with what to write instead. */
const foreignNames: ReadonlyMap<string, string> = new Map([
  ["github", "Use run.name, run.workflow or run.attempt, or pass the value as an input."],
  ["secrets", secretAdvice],
  ["vars", "Set the value in the Workflow's env, or pass it as an input."],
  [
    "runner",
    "To get information about the machine, run a command such as `uname -m` in the script. For temporary files, use $TMPDIR.",
  ],
  ["services", "Deploy the service separately, and connect to its Kubernetes Service."],
]);
