/**
 * Guesses which changed files a job executes or reads, from the words in its definition. A miss only turns a job that
 * runs into a warning, so this does not follow imports between files.
 */

import { isObject } from "#util/json.ts";

const pathWord = /[\p{L}\p{N}_.@+/-]+/gu;
const quotedText = /"([^"\n]+)"|'([^'\n]+)'/g;
const pythonModule = /(?:\bimport|\s-m) +([\w., ]+)/g;
const pythonMembers = /\bfrom +([\w.]+) +import +(\([\w,\s]*|[\w, ]*)/g;
const nodeExtensions = [".js", ".mjs", ".cjs", ".ts", "/index.js", "/index.ts"];

/** Returns the first of these files that a string in the value names, as a path or as a module. */
export function firstNamedFile(value: unknown, files: readonly string[]): string | undefined {
  if (files.length === 0) return undefined;

  const names = new Set(stringsIn(value).flatMap(namesIn));
  const ends = new Set([...names].flatMap(endsOf));
  // The job can change its directory, or put a prefix such as $PWD before the path.
  return files.find((file) => ends.has(file) || endsOf(file).some((end) => names.has(end)));
}

function stringsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return Array.isArray(value) || isObject(value) ? Object.values(value).flatMap(stringsIn) : [];
}

/** Returns a path, and the shorter paths with which it ends. */
function endsOf(path: string): string[] {
  const parts = path.split("/").slice(-32);
  return [path, ...parts.map((_, index) => parts.slice(index).join("/"))];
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
