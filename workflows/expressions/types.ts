/** The types that are known before an expression is evaluated, and the comparisons that they rule out. */
import { data, type Expr } from "@actions/expressions";
import { Binary, FunctionCall, Grouping, IndexAccess, Literal, Logical, Star, Unary } from "@actions/expressions/ast";
import type { InputPlan } from "../inputs/inputs.ts";
import { isStatusFunction } from "./functions.ts";
import { isOr, offsetOf, type Reference, type ResolveError } from "./resolve.ts";
import type { DeclaredTypes } from "./scopes.ts";
import { childrenOf } from "./usage.ts";

export type ValueType =
  | "boolean"
  | "number"
  /** The output of a step or job, which is always a string. */
  | "output"
  /** A variable, or an input that is a string. */
  | "text"
  /** A string that stands for a Boolean, such as a string input whose default is `false`. */
  | "booleanText";

/** Python prints `False`, and strings are compared without case. */
export const isFalseText = (value: unknown): boolean => typeof value === "string" && /^false$/i.test(value);

/** Returns the type of each node of an expression for which it is known, and the comparisons that cannot work. */
export function checkTypes(tree: Expr, references: ReadonlyMap<Expr, Reference>, declared: DeclaredTypes) {
  const types = new Map<Expr, ValueType>();
  const errors: ResolveError[] = [];
  const visit = (node: Expr): void => {
    for (const child of childrenOf(node)) visit(child);

    const type = typeOfReference(node, references, declared) ?? typeOfOperation(node, types);
    if (type !== undefined) types.set(node, type);

    const problem = node instanceof Binary && comparisonProblem(node, [types.get(node.left), types.get(node.right)]);
    if (problem) errors.push({ offset: offsetOf(node), ...problem });
  };

  visit(tree);
  return { types, errors };
}

function typeOfReference(
  node: Expr,
  references: ReadonlyMap<Expr, Reference>,
  declared: DeclaredTypes,
): ValueType | undefined {
  if (!(node instanceof IndexAccess)) return undefined;

  const { path = [], itemPath } = references.get(node) ?? {};
  const [context, name = "", member] = path;
  if (context === "inputs") return typeOfInput(declared.inputs.get(name));
  if (context === "env") return "text";
  if (context === "matrix") return declared.booleanMatrixKeys?.includes(name) ? "boolean" : undefined;
  if (context === "strategy") return name === "fail-fast" ? "boolean" : "number";
  if (member === "outputs" && (path.length === 4 || !(node.index instanceof Literal))) return "output";
  return itemPath === undefined && isOutputOfInstance(node, references) ? "output" : undefined;
}

/** Matches `needs.JOB.instances[0].outputs.KEY`, whose reference is to the list. */
function isOutputOfInstance({ expr: outputs }: IndexAccess, references: ReadonlyMap<Expr, Reference>): boolean {
  const item = outputs instanceof IndexAccess ? outputs.expr : undefined;
  if (!(item instanceof IndexAccess) || item.index instanceof Star) return false;
  return references.get(item.expr)?.itemPath?.[0] === "outputs";
}

function typeOfInput(input: InputPlan | undefined): ValueType | undefined {
  if (input === undefined || input.type === "artifact") return undefined;
  if (input.type === "boolean" || input.type === "number") return input.type;

  const values = input.options ?? [input.default];
  return values.every((value) => /^(?:true|false)$/.test(String(value))) ? "booleanText" : "text";
}

function typeOfOperation(node: Expr, types: ReadonlyMap<Expr, ValueType>): ValueType | undefined {
  if (node instanceof Grouping) return types.get(node.group);
  if (node instanceof Unary || node instanceof Binary) return "boolean";
  if (node instanceof Literal) return node.literal.kind === data.Kind.Boolean ? "boolean" : undefined;

  const operands = childrenOf(node).map((child) => types.get(child));
  if (node instanceof Logical) {
    // `a && b` returns any operand that is false, but `a || b` returns a false value only from its last operand.
    if (!isOr(node)) return operands.includes("boolean") ? "boolean" : operands.at(-1);
    return operands.find(isString) ?? operands.at(-1);
  }

  if (!(node instanceof FunctionCall)) return undefined;

  const name = node.functionName.lexeme.toLowerCase();
  if (isStatusFunction(name) || ["contains", "startswith", "endswith"].includes(name)) return "boolean";
  if (name === "tojson") return operands[0] === "boolean" ? "booleanText" : undefined;

  const branches = operands.filter((_, index) => index % 2 === 1 || index === operands.length - 1);
  return name === "case" && branches.includes("boolean") ? "boolean" : undefined;
}

const isString = (type: ValueType | undefined): boolean =>
  type === "output" || type === "text" || type === "booleanText";

const isQuotedBoolean = (node: Expr): boolean =>
  node instanceof Literal &&
  node.literal.kind === data.Kind.String &&
  /^(?:true|false)$/i.test(node.literal.coerceString());

function comparisonProblem({ operator, left, right }: Binary, operands: readonly (ValueType | undefined)[]) {
  if (operands.includes("boolean") && [left, right].some(isQuotedBoolean)) {
    return {
      message: "this value is a Boolean, which never equals the string 'true' or 'false'",
      advice: "Remove the quotes, as in VALUE == true.",
    };
  }

  const noun = operands.includes("output") ? "an output" : "this value";
  if (operands.includes("boolean") && operands.some(isString)) {
    return {
      message: `${noun} is a string, and the strings 'true' and 'false' never equal a Boolean`,
      advice:
        "To compare strings, write VALUE == 'true'. To compare Booleans, convert the string with fromJSON(VALUE).",
    };
  }

  if (!/^[<>]/.test(operator.lexeme) || !operands.includes("output") || !operands.every(isString)) return undefined;
  return {
    message: `an output is a string, so ${operator.lexeme} would compare these values as text, in which '9' is greater than '10'`,
    advice: `To compare numbers, write fromJSON(A) ${operator.lexeme} fromJSON(B). To compare text such as dates, write format('{0}', A) ${operator.lexeme} B.`,
  };
}
