/** Reads a requirements file, and the files that it includes. This module is pure. */
import { posix } from "node:path";
import type { Project } from "./project.ts";

export interface Requirements {
  /** The requirements that an index or a Git server resolves, such as `pandas>=2`. */
  readonly named: string[];
  /** The lines of constraints files. */
  readonly constraints: string[];
  /** The files and directories that the installer reads. `.` also stands for a line that is not understood. */
  readonly paths: Set<string>;
  /** The directories of editable projects. */
  readonly editable: Set<string>;
}

const option = /^(--[a-z-]+|-[a-z])[\s=]*(.*)$/;
const readsNoFile =
  /^(-i|--(no-index|pre|prefer-binary|no-binary|only-binary|require-hashes|trusted-host|(extra-)?index-url))$/;
const remote = /^([^@:]*@\s*)?([a-z]+\+)?(https?|ssh|git):\/\//;
const namedRequirement = /^[A-Za-z0-9][\w.-]*($|[\s[=<>~!;(][^@/]*$)/;
const archive = /\.(whl|zip|tar|t?gz|t?bz2?|t?xz)($|[\s[;])/;

export function readRequirements({ texts }: Project): Requirements {
  const found: Requirements = { named: [], constraints: [], paths: new Set(), editable: new Set() };
  // A Map also iterates over the entries that are added on the way, and ends a cycle of includes.
  const queue = new Map([["requirements.txt", found.named]]);
  for (const [file, list] of queue) {
    const text = texts.get(file);
    found.paths.add(text === undefined ? "." : file);
    for (const line of linesOf(text ?? "")) readLine(line, { file, list, queue, found });
  }
  return found;
}

interface LineContext {
  readonly file: string;
  /** The list that receives this file's requirements. */
  readonly list: string[];
  /** The files to read, each with its list. */
  readonly queue: Map<string, string[]>;
  readonly found: Requirements;
}

function readLine(line: string, { file, list, queue, found }: LineContext): void {
  const [, name, value = line] = option.exec(line) ?? [];
  const relativePath = localPath(value, posix.dirname(file));
  const hasSeveralOptions = name !== undefined && /\s-/.test(line);
  if (hasSeveralOptions) found.paths.add(".");
  else if (remote.test(value) && value.includes("git+")) list.push(withName(value));
  else if (remote.test(value)) return;
  else if (name === "-r" || name === "--requirement") queue.set(relativePath, found.named);
  else if (name === "-c" || name === "--constraint") queue.set(relativePath, found.constraints);
  else if (name === "-f" || name === "--find-links") found.paths.add(relativePath).add(localPath(value));
  else if (name === "-e" || name === "--editable") found.editable.add(localPath(value));
  else if (name === undefined && namedRequirement.test(line) && !archive.test(line)) list.push(line);
  else if (name === undefined) found.paths.add(localPath(line));
  else if (!readsNoFile.test(name) || /^(file:|\.)/.test(value)) found.paths.add(".");
}

/** Gives a bare Git URL the name of its repository. Messages must not show the URL, which can contain a token. */
function withName(requirement: string): string {
  const [, path] = /^git\+\w+:\/\/[^/]*([^@#?\s]*)/.exec(requirement) ?? [];
  return path === undefined ? requirement : `${posix.basename(path, ".git")} @ ${requirement}`;
}

const linesOf = (text: string): string[] =>
  text
    .replaceAll(/(^|[ \t])#.*/gm, "")
    .replaceAll(/\\\r?\n/g, "")
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter(Boolean);

/** Returns a path without its extras, or `.` if the value is anything more than a plain path. */
function localPath(value: string, base = "."): string {
  const path = /^([\w.+/-]{1,1024})(\[[\w, .-]*\])?$/.exec(value)?.[1];
  return path === undefined ? "." : posix.join(base, path, ".");
}
