import type { Expr } from "@actions/expressions";
import {
  Binary,
  ContextAccess,
  FunctionCall,
  Grouping,
  IndexAccess,
  Literal,
  Logical,
  Star,
  Unary,
} from "@actions/expressions/ast";
import { TokenType } from "@actions/expressions/lexer";
import { listOf } from "../compile/field-error.ts";
import { quotesAdvice } from "../compile/yaml-words.ts";
import type { Scope } from "./scopes.ts";
import { type List, type Shape, same } from "./shape.ts";

/** What an expression refers to. */
export interface Reference {
  /**
   * The names, starting with the context and spelled as in the spec, such as `["steps", "build", "outputs", "tag"]`.
   * Without the last key, it refers to all values. The evaluator handles anything after a whole context or a deep
   * value.
   */
  readonly path: readonly string[];
  /** If the path leads to a list, the names that are read from its items, such as `["outputs", "tag"]`. */
  readonly itemPath?: readonly string[];
}

/** A name that does not exist, with the offset in the expression. */
export interface ResolveError {
  readonly offset: number;
  readonly message: string;
  readonly advice?: string;
}

export interface ResolvedReferences {
  /** The tree nodes that refer to context values. A node with a computed key is resolved at run time. */
  readonly references: ReadonlyMap<Expr, Reference>;
  readonly errors: readonly ResolveError[];
  /** Names of the functions that are called, in lower case. */
  readonly functions: ReadonlySet<string>;
}

type Resolution = { node: Expr; reference: Reference } | ResolveError;

/** One step of `a.b['c']`, which is a name or a computed index, with its position. */
interface Link {
  readonly node: IndexAccess;
  readonly name: string | undefined;
  readonly star: boolean;
  readonly offset: number;
}

/** Resolves every context access of an expression in the scope. */
export function resolveReferences(tree: Expr, scope: Scope): ResolvedReferences {
  const references = new Map<Expr, Reference>();
  const errors: ResolveError[] = [];
  const functions = new Set<string>();
  /** @param allowsWhole whether an object is allowed there, for example as an argument of toJSON */
  const visit = (node: Expr, allowsWhole = false): void => {
    if (node instanceof Grouping) visit(node.group, allowsWhole);
    else if (node instanceof Unary) visit(node.expr);
    else if (node instanceof Logical || node instanceof FunctionCall) {
      if (node instanceof FunctionCall) functions.add(node.functionName.lexeme.toLowerCase());

      for (const arg of node.args) visit(arg, node instanceof FunctionCall);
    } else if (node instanceof Binary) {
      visit(node.left);
      visit(node.right);
    } else if (node instanceof ContextAccess || node instanceof IndexAccess) access(node, allowsWhole);
  };

  const access = (node: ContextAccess | IndexAccess, allowsWhole: boolean): void => {
    const links: Link[] = [];
    let root: Expr = node;
    for (; root instanceof IndexAccess; root = root.expr) {
      links.unshift(linkOf(root));
      if (!(root.index instanceof Literal || root.index instanceof Star)) visit(root.index);
    }

    if (!(root instanceof ContextAccess)) {
      visit(root);
      return;
    }

    const result = follow(root, links, scope, allowsWhole);
    if ("message" in result) errors.push(result);
    else references.set(result.node, result.reference);
  };

  visit(tree);
  return { references, errors, functions };
}

function linkOf(node: IndexAccess): Link {
  if (node.index instanceof Literal) {
    return {
      node,
      name: node.index.literal.coerceString(),
      star: false,
      offset: node.index.token.range.start.column,
    };
  }

  return { node, name: undefined, star: node.index instanceof Star, offset: offsetOf(node) };
}

function follow(root: ContextAccess, links: readonly Link[], scope: Scope, allowsWhole: boolean): Resolution {
  const found = [...scope.contexts].find(([name]) => same(name, root.name.lexeme));
  if (found === undefined) {
    return { offset: root.name.range.start.column, message: `unknown name "${root.name.lexeme}"` };
  }

  return descend({ node: root, shape: found[1], path: [found[0]] }, links, allowsWhole);
}

/** The part of an access that has been resolved so far. */
interface Prefix<Kind extends Shape = Shape> {
  readonly node: Expr;
  readonly shape: Kind;
  readonly path: readonly string[];
}

function descend(prefix: Prefix, links: readonly Link[], allowsWhole: boolean): Resolution {
  const path = [...prefix.path];
  let { node, shape } = prefix;
  let text = path.join(".");
  for (const [index, link] of links.entries()) {
    if (shape.kind === "values") return lastLink(links, index, shape, path, text);
    if (shape.kind === "leaf") return { offset: link.offset, message: `"${text}" is a string and has no properties` };
    if (link.star && !allowsWhole) {
      const message = `"${text}.*" is a list and cannot be used as a string`;
      return {
        offset: link.offset,
        message,
        advice: "Pass it to contains, join or toJSON. In a matrix, write fromJSON(toJSON(...)).",
      };
    }

    if (shape.kind === "list") return listItems({ node, shape, path }, link, links.slice(index + 1), allowsWhole);
    if (link.star) return allMembers(links, index, shape, node, path);
    if (link.name === undefined) {
      return {
        offset: link.offset,
        message: `the ${shape.noun} after "${text}" must be a literal name`,
        advice: `Available names: ${listOf(shape.names())}.`,
      };
    }

    const { name }: Link = link;
    const member = shape.find(name);
    if (member === undefined) {
      return {
        offset: link.offset,
        message: shape.explain?.(name) ?? `there is no ${shape.noun} "${name}" in ${text}`,
        advice: `Available names: ${listOf(shape.names())}.`,
      };
    }

    path.push(member.name);
    text = path.join(".");
    shape = member.shape;
    node = link.node;
  }

  if (shape.kind === "leaf" || allowsWhole) return { node, reference: { path } };
  if (shape.kind === "list") {
    const message = `"${text}" is a list and cannot be used as a string`;
    return { offset: offsetOf(node), message, advice: `Use toJSON(${text}).` };
  }

  const [example = "NAME"] = shape.kind === "members" ? shape.names() : [];
  return {
    offset: offsetOf(node),
    message: `"${text}" is an object and cannot be used as a string`,
    advice: `Select a property, for example ${text}.${example}, or use toJSON(${text}).`,
  };
}

/**
 * Checks the names after an index or a wildcard. The reference is to the whole list, from which the evaluator selects.
 */
function listItems(
  { node, shape, path }: Prefix<List>,
  index: Link,
  rest: readonly Link[],
  allowsWhole: boolean,
): Resolution {
  if (index.name !== undefined && !/^\d+$/.test(index.name)) {
    const text = path.join(".");
    const advice = `Use ${text}.*.${index.name} for all items, or ${text}[0].${index.name} for the first item.`;
    return { offset: index.offset, message: `"${text}" is a list and has no properties`, advice };
  }

  const item = descend({ node: index.node, shape: shape.item, path: [...path, "*"] }, rest, allowsWhole);
  return "message" in item ? item : { node, reference: { path, itemPath: item.reference.path.slice(path.length + 1) } };
}

/**
 * Resolves a wildcard such as `needs.*.result`. At least one member must have the names after the star. The evaluator
 * iterates over the members.
 */
function allMembers(
  links: readonly Link[],
  index: number,
  shape: Shape & { kind: "members" },
  node: Expr,
  path: readonly string[],
): Resolution {
  const next = links[index + 1];
  const [sample = ""] = shape.names();
  const inner = shape.find(sample)?.shape;
  if (next?.name !== undefined && inner?.kind === "members" && inner.find(next.name)?.shape.kind === "list") {
    return { offset: next.offset, message: `"${next.name}" cannot follow "*"`, advice: `Name one ${shape.noun}.` };
  }

  const unknown = next?.name !== undefined && inner?.kind === "members" && inner.find(next.name) === undefined;
  if (!unknown || next === undefined) return { node, reference: { path } };
  return {
    offset: next.offset,
    message: `there is no ${inner.noun} "${next.name}" in ${path.join(".")}.*`,
    advice: `Available names: ${listOf(inner.names())}.`,
  };
}

/** Resolves the key of a value. Nothing may follow it, because context values are strings. */
function lastLink(
  links: readonly Link[],
  index: number,
  shape: Shape & { kind: "values" },
  path: readonly string[],
  text: string | undefined,
): Resolution {
  const link = links[index];
  const next = links[index + 1];
  if (link === undefined) throw new Error("internal error: the reference has no property at this index");
  if (link.star) {
    return {
      offset: link.offset,
      message: `"*" cannot follow "${text}"`,
      advice: `Select one ${shape.noun}, or use toJSON(${text}) to get all of them.`,
    };
  }

  if (next !== undefined && shape.deep !== true) {
    return {
      offset: next.offset,
      message: `each ${shape.noun} is a string and has no properties`,
      advice: "If the string contains JSON, parse it with fromJSON(...) first.",
    };
  }

  const { name } = link;
  if (name === undefined) return { node: link.node, reference: { path } };
  if (shape.keys === undefined) return { node: link.node, reference: { path: [...path, name] } };

  const key = shape.keys.find((known) => known === name) ?? shape.keys.find((known) => same(known, name));
  if (key !== undefined) return { node: link.node, reference: { path: [...path, key] } };
  return {
    offset: link.offset,
    message: `there is no ${shape.noun} "${name}" in ${text}`,
    advice: quotesAdvice(name, shape.keys) ?? `Declared names: ${listOf(shape.keys)}.`,
  };
}

/** Offset of the first token of a node that has one. */
export function offsetOf(node: Expr): number {
  if (node instanceof Literal) return node.token.range.start.column;
  if (node instanceof ContextAccess) return node.name.range.start.column;
  if (node instanceof IndexAccess) return offsetOf(node.expr);
  if (node instanceof Grouping) return offsetOf(node.group);
  if (node instanceof FunctionCall) return node.functionName.range.start.column;
  if (node instanceof Unary) return node.operator.range.start.column;
  if (node instanceof Binary) return offsetOf(node.left);
  if (node instanceof Logical) return offsetOf(node.args[0] ?? node);
  return 0;
}

/** Whether the operator is `||`. */
export function isOr(node: Logical): boolean {
  return node.operator.type === TokenType.OR;
}
