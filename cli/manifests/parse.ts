import { type Document, isAlias, isScalar, LineCounter, type Node, parseAllDocuments, visit } from "yaml";
import { preserveSourceText } from "#sdk/definitions/as-written.ts";
import { yamlOptions } from "#sdk/definitions/yaml-options.ts";
import { errorMessage } from "#util/error-message.ts";
import { checkYamlLimits, YamlLimitError } from "#util/yaml-limits.ts";
import { locate, valueAt } from "./locate.ts";
import { locateText } from "./locate-text.ts";
import { pastedProblem } from "./pasted.ts";
import type { Position, Problem } from "./problem.ts";

/** A parsed value, with its source text if that is known. */
export interface Scalar {
  readonly value: unknown;
  readonly source: string | undefined;
}

/** One document of a file, parsed but not validated. */
export interface ParsedDocument {
  readonly file: string;
  readonly value: unknown;
  /** Returns the value as kubectl reads it, which turns `1.10` into `1.1`. */
  kubectlValue(): unknown;
  /**
   * Returns the position of the field at a path, or of its nearest ancestor.
   *
   * @param inText a position inside the field's string; if it cannot be mapped to the file, the field's position is
   * returned
   */
  at(path: string, inText?: Position): Position;
  /** Returns the number, boolean or string at a path, or undefined if there is none. */
  scalar(path: string): Scalar | undefined;
  /** Returns a line of the file, counting from 1. */
  line(number: number): string;
}

export interface Parsed {
  readonly documents: readonly ParsedDocument[];
  readonly problems: readonly Problem[];
}

/** Parses the documents of a YAML or JSON file. Skips empty documents. */
export function parseManifests(file: string, text: string): Parsed {
  const unreadable = limitProblem(file, text) ?? pastedProblem(file, text);
  if (unreadable !== undefined) return { documents: [], problems: [unreadable] };

  const lines = new LineCounter();
  const fileLines = text.split(/\r?\n/);
  const documents: ParsedDocument[] = [];
  const problems: Problem[] = [];
  const read = parseAllDocuments(text, { ...(yamlOptions as object), lineCounter: lines }) as Document[];
  for (const document of read) {
    const positionAt = (offset: number): Position => position(lines, offset);
    // Later errors in a document are mostly caused by the first. A warning means an unknown tag.
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) {
      problems.push({ file, ...positionAt(error.pos[0]), message: lowerFirst(error.message) });
      continue;
    }

    const root = document.contents as Node | null;
    if (root === null) continue;

    const original = document.clone();
    preserveSourceText(document);
    const problem = findProblem(document);
    if (problem !== undefined) {
      problems.push({ file, ...positionAt(problem.offset), message: problem.message });
      continue;
    }

    try {
      const value = document.toJS() as unknown;
      if (value === null || value === undefined) continue;

      documents.push({
        file,
        value,
        kubectlValue: () => original.toJS(),
        at: (path, inText) => positionAt((inText && locateText(root, path, text, inText)) ?? locate(root, path)),
        scalar: (path) => scalarOf(valueAt(root, path)),
        line: (number) => fileLines[number - 1] ?? "",
      });
    } catch (error) {
      // The document has too many aliases to expand safely.
      problems.push({ file, ...positionAt(root.range?.[0] ?? 0), message: lowerFirst(errorMessage(error)) });
    }
  }

  return { documents, problems };
}

function limitProblem(file: string, text: string): Problem | undefined {
  try {
    checkYamlLimits(text);
    return undefined;
  } catch (error) {
    if (!(error instanceof YamlLimitError)) throw error;

    const before = text.slice(0, error.offset).split("\n");
    return { file, line: before.length, column: (before.at(-1)?.length ?? 0) + 1, message: error.message };
  }
}

const scalarOf = (node: unknown): Scalar | undefined =>
  isScalar(node) ? { value: node.value, source: node.source } : undefined;

/** Finds constructs that YAML allows but JSON does not, and errors that the library would report without a position. */
function findProblem(document: Document): { readonly offset: number; readonly message: string } | undefined {
  let problem: { offset: number; message: string } | undefined;
  visit(document, {
    Pair(_, { key }) {
      if (isScalar(key) || isAlias(key)) return undefined;

      problem = { offset: (key as Node | null)?.range?.[0] ?? 0, message: "a key must be a string" };
      return visit.BREAK;
    },
    Scalar(_, { value, range }) {
      if (typeof value !== "number" || Number.isFinite(value)) return undefined;

      problem = { offset: range?.[0] ?? 0, message: "a number must be finite" };
      return visit.BREAK;
    },
    Alias(_, alias, path) {
      const target = alias.resolve(document);
      if (target !== undefined && !path.includes(target)) return undefined;

      const message =
        target === undefined
          ? "undefined anchor"
          : "a YAML alias cannot appear inside the value that defines its anchor";
      problem = { offset: alias.range?.[0] ?? 0, message: `${message} &${alias.source}` };
      return visit.BREAK;
    },
  });
  return problem;
}

function position(lines: LineCounter, offset: number): Position {
  const { line, col } = lines.linePos(offset);
  return { line: Math.max(1, line), column: Math.max(1, col) };
}

/** Formats a message to follow a colon. */
function lowerFirst(message: string): string {
  return `${message.charAt(0).toLowerCase()}${message.slice(1)}`.replace(/\.$/, "");
}
