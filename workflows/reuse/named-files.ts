/**
 * Guesses which changed files a job executes or reads, from the words in its definition. A miss only turns a job that
 * runs into a warning, so this does not follow imports between files.
 */

import { isObject, propertiesOf } from "#util/json.ts";

const pathWord = /[\p{L}\p{N}_.@+/-]+/gu;
const quotedText = /"([^"\n]+)"|'([^'\n]+)'/g;
const pythonModule = /(?:\bimport|\s-m) +([\w., ]+)/g;
/** The length of the module is limited, because it is copied for each member. */
const pythonMembers = /\bfrom +([\w.]{1,255}) +import +(\([\w,\s]*|[\w, ]*)/g;
const nodeExtensions = [".js", ".mjs", ".cjs", ".ts", "/index.js", "/index.ts"];

/** Returns the first of these files that a string in the value names, as a path or as a module. */
export function firstNamedFile(value: unknown, files: readonly string[]): string | undefined {
  if (files.length === 0) return undefined;

  const baseNames = new Set(files.map(baseName));
  const strings = [...new Set(stringsIn(value))];
  const names = [...new Set(strings.flatMap((text) => namesIn(text).filter((name) => baseNames.has(baseName(name)))))];
  // The job can change its directory, or put a prefix such as $PWD before the path.
  return files.find((file) => names.some((name) => endsWithPath(name, file) || endsWithPath(file, name)));
}

const reference = /\$\{\{ *(matrix|inputs)\.([\w.-]+) *\}\}/g;
const wordWithReference = new RegExp(`(?:[\\p{L}\\p{N}_.@+/-]|${reference.source})+`, "gu");
const maxComputedWords = 64;

/** Returns words such as `src/${{ matrix.model }}.py` with the values of each context. Other expressions are ignored. */
export function computedPaths(value: unknown, contexts: readonly object[]): string[] {
  const words = stringsIn(value).flatMap((text) => (text.includes("${{") ? (text.match(wordWithReference) ?? []) : []));
  const computed = [...new Set(words)].filter((word) => word.includes("${{") && word.length <= 1024);

  const resolve = (word: string, context: object) =>
    word.replace(reference, (_, name: string, path: string) => {
      const found = [name, ...path.split(".")].reduce<unknown>((parent, key) => propertiesOf(parent)[key], context);
      return typeof found === "string" || typeof found === "number" ? `${found}`.slice(0, 255) : "";
    });
  return computed.slice(0, maxComputedWords).flatMap((word) => contexts.map((context) => resolve(word, context)));
}

const baseName = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

const endsWithPath = (path: string, end: string): boolean => path === end || path.endsWith(`/${end}`);

/** These keys name jobs, steps and Runtimes, so a step named `train` does not name the file `bin/train`. */
const labelKeys = ["id", "name", "needs", "undoes", "runs-on"];

function stringsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  const entries = Array.isArray(value) || isObject(value) ? Object.entries(value) : [];
  return entries.flatMap(([key, member]) => (labelKeys.includes(key) ? [] : stringsIn(member)));
}

function namesIn(text: string): string[] {
  const words = text.match(pathWord) ?? [];
  const quoted = [...text.matchAll(quotedText)].map(([, double, single]) => double ?? single ?? "");
  const nodeFiles = words.filter(isRelative).flatMap((word) => nodeExtensions.map((extension) => word + extension));

  const paths = [text, ...words, ...quoted, ...nodeFiles].map((path) => path.replace(/^(\.\.?\/)+/, ""));
  return [...paths, ...modulesIn(text).flatMap(filesOfModule)];
}

const isRelative = (word: string): boolean => word.startsWith("./") || word.startsWith("../");

function modulesIn(text: string): string[] {
  const listed = (names = "") =>
    names
      .replace("(", "")
      .split(",")
      .map((name) => name.trim().split(" ")[0] ?? "");
  const imported = [...text.matchAll(pythonModule)].flatMap(([, names]) => listed(names));
  const members = [...text.matchAll(pythonMembers)].flatMap(([, module = "", names]) => [
    module,
    ...listed(names).map((name) => `${module}.${name}`),
  ]);
  return [...imported, ...members];
}

function filesOfModule(module: string): string[] {
  const path = module.replaceAll(".", "/");
  return [`${path}.py`, `${path}/__init__.py`, `${path}/__main__.py`];
}
