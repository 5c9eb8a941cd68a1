import {
  type Document,
  isAlias,
  isScalar,
  LineCounter,
  type Node,
  parseAllDocuments,
  visit,
  type Scalar as YamlScalar,
} from "yaml";
import { errorMessage } from "#api/error-message.ts";
import { checkYamlNesting, YamlNestingError } from "#kube/yaml.ts";
import { keepWritten } from "./as-written.ts";
import { locate, valueAt } from "./locate.ts";
import { locateText } from "./locate-text.ts";
import { pastedProblem } from "./pasted.ts";
import type { Position, Problem } from "./problem.ts";

/** A value as it is read, and as the file spells it where that is known. */
export interface Scalar {
  readonly value: unknown;
  readonly source: string | undefined;
}

/** One document of a file, read but not judged. */
export interface ParsedDocument {
  readonly file: string;
  readonly value: unknown;
  /**
   * Where the field of a path is written, or the nearest one above it.
   *
   * @param inText a place in the text of the field, for the place in the file; where that cannot be told, the field is meant
   */
  at(path: string, inText?: Position): Position;
  /** The number, the truth value or the text that is written at a path; undefined where none is. */
  scalar(path: string): Scalar | undefined;
  /** A line of the file, from 1. */
  line(number: number): string;
}

export interface Parsed {
  readonly documents: readonly ParsedDocument[];
  readonly problems: readonly Problem[];
}

/**
 * YAML as kubectl reads it, which is YAML 1.1 without its times and base-60 numbers, and without types that JSON has not. Where a
 * text is wanted, {@link keepWritten} brings back what was typed.
 */
const options = {
  version: "1.1",
  prettyErrors: false,
  uniqueKeys: (a: unknown, b: unknown) => a === b || (isScalar(a) && isScalar(b) && typed(a) === typed(b)),
  // The library would write its warnings past us.
  logLevel: "error",
  customTags: (tags: readonly unknown[]) => tags.filter((tag) => !isForeign(tag)),
} as const;

/** What a key says: `y` and `on` are two of them. */
const typed = ({ source, value }: YamlScalar): unknown => source ?? value;

const foreign = new Set(["timestamp", "binary", "omap", "pairs", "set"].map((name) => `tag:yaml.org,2002:${name}`));

function isForeign(tag: unknown): boolean {
  const { tag: uri = "", format } = tag as { tag?: string; format?: string };
  return foreign.has(uri) || format === "TIME";
}

/** The documents of a file, JSON included. Documents without content are left out. */
export function parseManifests(file: string, text: string): Parsed {
  const pasted = pastedProblem(file, text);
  if (pasted !== undefined) return { documents: [], problems: [pasted] };
  const lines = new LineCounter();
  const fileLines = text.split(/\r?\n/);
  const documents: ParsedDocument[] = [];
  const problems: Problem[] = [];
  let read: Document[] = [];
  try {
    checkYamlNesting(text);
    const all = parseAllDocuments(text, { ...(options as object), lineCounter: lines });
    if (!("empty" in all)) read = all as Document[];
  } catch (error) {
    if (!(error instanceof YamlNestingError)) throw error;
    const before = text.slice(0, error.offset).split("\n");
    problems.push({ file, line: before.length, column: (before.at(-1)?.length ?? 0) + 1, message: error.message });
  }
  for (const document of read) {
    const place = (offset: number): Position => position(lines, offset);
    // What follows the first error of a document is mostly its echo. A warning is a tag that nobody knows.
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) {
      problems.push({ file, ...place(error.pos[0]), message: lowerFirst(error.message) });
      continue;
    }
    const root = document.contents as Node | null;
    if (root === null) continue;
    keepWritten(document);
    const fault = faultOf(document);
    if (fault !== undefined) {
      problems.push({ file, ...place(fault.offset), message: fault.message });
      continue;
    }
    try {
      const value = document.toJS() as unknown;
      if (value === null || value === undefined) continue;
      documents.push({
        file,
        value,
        at: (path, inText) => place((inText && locateText(root, path, text, inText)) ?? locate(root, path)),
        scalar: (path) => scalarOf(valueAt(root, path)),
        line: (number) => fileLines[number - 1] ?? "",
      });
    } catch (error) {
      // So many aliases that the document would explode.
      problems.push({ file, ...place(root.range?.[0] ?? 0), message: lowerFirst(whyOf(error)) });
    }
  }
  return { documents, problems };
}

const scalarOf = (node: unknown): Scalar | undefined =>
  isScalar(node) ? { value: node.value, source: node.source } : undefined;

/** What YAML allows and JSON does not, and what the library would report without a place. */
function faultOf(document: Document): { readonly offset: number; readonly message: string } | undefined {
  let fault: { offset: number; message: string } | undefined;
  visit(document, {
    Pair(_, { key }) {
      if (isScalar(key) || isAlias(key)) return undefined;
      fault = { offset: (key as Node | null)?.range?.[0] ?? 0, message: "a key must be a string" };
      return visit.BREAK;
    },
    Scalar(_, { value, range }) {
      if (typeof value !== "number" || Number.isFinite(value)) return undefined;
      fault = { offset: range?.[0] ?? 0, message: "a number must be finite" };
      return visit.BREAK;
    },
    Alias(_, alias, path) {
      const target = alias.resolve(document);
      if (target !== undefined && !path.includes(target)) return undefined;
      const message = target === undefined ? "undefined anchor" : "an alias cannot appear inside its own anchor";
      fault = { offset: alias.range?.[0] ?? 0, message: `${message} &${alias.source}` };
      return visit.BREAK;
    },
  });
  return fault;
}

function position(lines: LineCounter, offset: number): Position {
  const { line, col } = lines.linePos(offset);
  return { line: Math.max(1, line), column: Math.max(1, col) };
}

const whyOf = (error: unknown): string => errorMessage(error);

/** Messages stand behind a colon. */
function lowerFirst(message: string): string {
  return `${message.charAt(0).toLowerCase()}${message.slice(1)}`.replace(/\.$/, "");
}
