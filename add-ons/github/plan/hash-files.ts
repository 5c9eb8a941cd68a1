/**
 * Divides an expression that calls `hashFiles` between the controller, which has the contexts, and the step runner,
 * which has the files. The controller evaluates every part that needs no files, by the rules of kruntimes.
 */
import type { Expr } from "@actions/expressions";
import { Binary, FunctionCall, Grouping, IndexAccess, Logical, Star, Unary } from "@actions/expressions/ast";
import type { Expression } from "#workflows/expressions/compile.ts";
import { toData } from "#workflows/expressions/data.ts";
import { type ContextValues, evaluateValue, isTruthy, whyMissing } from "#workflows/expressions/evaluate.ts";
import { isOr } from "#workflows/expressions/resolve.ts";
import { childrenOf, usageOf } from "#workflows/expressions/usage.ts";
import type { Json } from "#workflows/step-runner/protocol.ts";

export const readsFiles = (tree: Expr): boolean => usageOf(tree).functions.includes("hashfiles");

/** Thrown for a name that does not exist at run time. Only `||` catches it. */
class MissingOperand extends Error {
  override readonly name = "MissingOperand";
}

export interface RemainderOptions {
  readonly values: ContextValues;
  /** The field's text, for positions in messages. */
  readonly text: string;
  /** Passes a value to the step runner as data, and returns the expression that reads it. */
  pass(value: Json): string;
}

/**
 * Returns the expression that remains for the step runner.
 *
 * @throws Error if a part has no value, unless the controller can tell that the result does not depend on that part
 */
export function remainderOf(expression: Expression, { values, text, pass }: RemainderOptions): string {
  function evaluate(tree: Expr): Json {
    const part = { ...expression, tree };
    const result = evaluateValue(part, values, text);
    if (result.ok) return result.value as Json;
    throw whyMissing(part, values) === undefined ? new Error(result.message) : new MissingOperand(result.message);
  }

  /** Returns undefined if the result depends on files. */
  const truthOf = (tree: Expr) => (readsFiles(tree) ? undefined : isTruthy(toData(evaluate(tree))));

  function rewrite(tree: Expr): string {
    if (tree instanceof Star) return "*";
    if (!readsFiles(tree)) return pass(evaluate(tree));
    if (tree instanceof Logical) return logical(tree);
    if (tree instanceof FunctionCall) return call(tree);

    const [first, second] = childrenOf(tree).map(rewrite);
    if (tree instanceof Binary) return `${first} ${tree.operator.lexeme} ${second}`;
    if (tree instanceof IndexAccess) return `${first}[${second}]`;
    if (tree instanceof Unary) return `!${first}`;
    if (tree instanceof Grouping) return `(${first})`;
    throw new Error("internal error: unknown kind of expression");
  }

  function logical(tree: Logical): string {
    const operands: string[] = [];
    for (const operand of tree.args) {
      try {
        operands.push(rewrite(operand));
        if (truthOf(operand) === isOr(tree)) break;
      } catch (error) {
        if (!(error instanceof MissingOperand && isOr(tree) && operand !== tree.args.at(-1))) throw error;
      }
    }

    return `(${operands.join(` ${tree.operator.lexeme} `)})`;
  }

  function call({ functionName: { lexeme }, args }: FunctionCall): string {
    const name = lexeme.toLowerCase();
    if (name === "case") return branches(args);

    const list = args.map(rewrite).join(", ");
    // The step runner has only GitHub's functions. Outside a script, `words` converts its argument to a string.
    return name === "words" ? `format('{0}', ${list})` : `${name}(${list})`;
  }

  function branches([condition, value, ...rest]: readonly Expr[]): string {
    if (condition === undefined) throw new Error("case without a default");
    if (value === undefined) return `(${rewrite(condition)})`;

    const known = readsFiles(condition) ? undefined : evaluate(condition);
    if (typeof known === "boolean") return branches(known ? [value] : rest);
    return `case(${rewrite(condition)}, ${rewrite(value)}, ${branches(rest)})`;
  }

  return rewrite(expression.tree);
}
