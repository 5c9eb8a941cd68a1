import type { TSchema } from "@sinclair/typebox";
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  parse,
  type Scalar,
  type YAMLMap,
} from "yaml";
import { kinds } from "#api/crd/kinds.ts";
import { configMaps, secrets } from "#kube/builtin.ts";

/** What a place of a manifest takes, and with it how a scalar without quotes is read. */
type Reading =
  /** The text that was typed: `1.10`, `NO` and `0123` stay what they are. */
  | "text"
  /** Any value, by YAML 1.2: `yes` is a text, `1.5` a number; and `3.10`, which no number would say again, a text. */
  | "any"
  /** As it was read. */
  | "typed";

/** Members whose values are single texts for us, although a manifest may write numbers and truth values. */
const textMaps = new Set(["env", "with", "inputs"]);

/** Fields of workflows that take values of several forms, and so have no schema to tell. */
const freeFields: ReadonlyMap<string, Reading> = new Map([
  ["needs", "text"],
  ...["matrix", "on", "concurrency", "container", "services"].map((name) => [name, "any"] as const),
]);

/**
 * YAML 1.1, which kubectl reads, makes numbers and truth values of what people mean as text. Where a text is wanted, and in every
 * key, this brings back what was typed.
 */
export function keepWritten(document: Document): void {
  keepIn(document.contents, new Visitor(document));
}

function keepIn(root: unknown, visitor: Visitor): void {
  if (!isMap(root)) return;
  const kind = root.get("kind");
  const items = root.get("items");
  if (kind === "List" && isSeq(items)) {
    for (const item of items.items) keepIn(item, visitor);
    return;
  }
  for (const pair of root.items) {
    const name = keyOf(pair);
    if (name === "spec") {
      const schema =
        typeof kind === "string" && Object.hasOwn(kinds, kind) ? kinds[kind as keyof typeof kinds].spec : undefined;
      visitor.value(pair.value, schema, name);
    } else if (name === "metadata") visitor.metadata(pair.value);
    else if ((name === "data" || name === "stringData") && (kind === secrets.kind || kind === configMaps.kind)) {
      visitor.texts(pair.value);
    } else visitor.value(pair.value, undefined, name);
  }
}

const keyOf = ({ key }: Pair): string => (isScalar(key) ? (written(key) ?? String(key.value)) : "");

/** The text of a scalar without quotes that was read as something else; undefined for all others. */
function written(scalar: Scalar): string | undefined {
  const { value, source, type, tag } = scalar;
  if (typeof value !== "number" && typeof value !== "boolean" && typeof value !== "bigint") return undefined;
  return type === "PLAIN" && tag === undefined ? source : undefined;
}

class Visitor {
  readonly #document: Document;
  /** An anchor that stands in several places is read once: as the first of them wants it. */
  readonly #seen = new Set<unknown>();

  constructor(document: Document) {
    this.#document = document;
  }

  metadata(node: unknown): void {
    this.#members(node, (name, value) => {
      if (name === "labels" || name === "annotations") this.texts(value);
      else this.#scalar(value, "text");
    });
  }

  /** A map of texts: `EMPTY:` is the empty one. */
  texts(node: unknown): void {
    this.#members(node, (_, value, pair) => {
      const isEmpty = value === null || (isScalar(value) && value.value === null && (value.source ?? "") === "");
      if (isEmpty) pair.value = this.#document.createNode("");
      else this.#scalar(value, "text");
    });
  }

  value(node: unknown, schema: TSchema | undefined, name: string): void {
    const target = this.#resolve(node);
    // What is below a field without a schema is read as that one.
    const free = freeFields.has(name) && schema?.type === undefined ? schema : undefined;
    if (isSeq(target)) {
      // Aliases of aliases could have more places than there is time.
      if (this.#seen.has(target)) return;
      this.#seen.add(target);
      for (const item of target.items) this.value(item, free ?? (schema?.items as TSchema | undefined), name);
      return;
    }
    if (!isMap(target)) {
      this.#scalar(target, readingOf(schema, name));
      return;
    }
    if (name === "metadata" && free === undefined) {
      this.metadata(target);
      return;
    }
    const { properties, additionalProperties } = (schema ?? {}) as {
      properties?: Readonly<Record<string, TSchema>>;
      additionalProperties?: TSchema;
    };
    // Values of `inputs` are texts where a run gives them, and declarations with members of their own where a template has them.
    const isTexts = textMaps.has(name) && properties === undefined && additionalProperties?.type === undefined;
    if (isTexts) {
      this.texts(target);
      return;
    }
    this.#members(target, (member, value) => {
      const own = properties !== undefined && Object.hasOwn(properties, member) ? properties[member] : undefined;
      this.value(value, free ?? own ?? additionalProperties, free === undefined ? member : name);
    });
  }

  #members(node: unknown, visit: (name: string, value: unknown, pair: Pair) => void): void {
    const target = this.#resolve(node);
    if (!isMap(target) || this.#seen.has(target)) return;
    this.#seen.add(target);
    for (const pair of (target as YAMLMap).items) {
      const { key } = pair;
      if (isScalar(key)) key.value = written(key) ?? key.value;
      visit(keyOf(pair), pair.value, pair);
    }
  }

  #scalar(node: unknown, reading: Reading): void {
    const target = this.#resolve(node);
    if (!isScalar(target) || reading === "typed") return;
    const text = written(target);
    if (text === undefined) return;
    const value: unknown = reading === "text" ? text : parse(text, { version: "1.2", logLevel: "error" });
    target.value = typeof value === "number" && String(value) !== text ? text : value;
  }

  #resolve(node: unknown): unknown {
    return isAlias(node) ? node.resolve(this.#document) : (node as Node | null);
  }
}

function readingOf(schema: TSchema | undefined, name: string): Reading {
  if (schema === undefined) return "typed";
  if (schema.type === "string") return "text";
  // The default of an input is converted to the type of the input.
  if (schema.type === undefined && name === "default") return "text";
  return (schema.type === undefined && freeFields.get(name)) || "typed";
}
