/** Reads a requirements file, and the files that it includes. This module is pure. */
import { posix } from "node:path";
import { InstallFailedError } from "../errors.ts";
import type { Project } from "../project.ts";
import type { LocalProject } from "./plan-types.ts";

export interface Requirements {
  /** The requirements that an index or a Git server resolves, such as `pandas>=2`. */
  readonly named: string[];
  /** The lines of constraints files. */
  readonly constraints: string[];
  /** The lines that choose where packages come from. */
  readonly options: string[];
  /** The files that pip reads, apart from local projects. `.` also stands for a line that is not understood. */
  readonly paths: Set<string>;
  /** The folders of `--find-links`. */
  readonly wheelFolders: Set<string>;
  readonly locals: LocalProject[];
  /** The files that list local projects, with those lines removed. */
  readonly withoutLocals: Record<string, string>;
}

const option = /^(--[a-z-]+|-[a-z])[\s=]*(.*)$/;
const readsNoFile =
  /^(-i|--(no-index|pre|prefer-binary|no-binary|only-binary|require-hashes|trusted-host|(extra-)?index-url))$/;
const remote = /^([^@:]*@\s*)?([a-z]+\+[a-z]+|https?|ssh|git):\/\//;
const namedRequirement = /^[A-Za-z0-9][\w.-]*($|[\s[=<>~!;(][^@/]*$)/;
const archive = /\.(whl|zip|tar|t?gz|t?bz2?|t?xz)($|[\s[;])/;
/** For example `./lib[test]`, `file:lib#egg=lib` or `lib[test] @ file:lib`. */
const plainPath =
  /^(?:[\w.-]+(?:\[([\w, .-]*)\])? *@ *(?=file:))?(?:file:(?:\/\/)?)?([\w.+/-]{1,1024})(?:#egg=[\w.-]+)?(?:\[([\w, .-]*)\])?$/;

interface Reader {
  readonly project: Project;
  /** The directory in which pip runs. */
  readonly directory: string;
  /** The files to read, each with the list that receives its requirements. */
  readonly queue: Map<string, string[]>;
  readonly found: Requirements;
}

/** @throws InstallFailedError if a line refers to a path outside the source */
export function readRequirements(project: Project, first: string, directory: string): Requirements {
  const found: Requirements = {
    named: [],
    constraints: [],
    options: [],
    paths: new Set(),
    wheelFolders: new Set(),
    locals: [],
    withoutLocals: {},
  };

  // A Map also iterates over the entries that are added on the way, and ends a cycle of includes.
  const queue = new Map([[first, found.named]]);
  for (const [file, list] of queue) {
    const text = project.texts.get(file);
    found.paths.add(text === undefined ? "." : file);

    const lines = linesOf(text ?? "");
    const kept = lines.filter((line) => {
      const count = found.locals.length;
      readLine(line, file, list, { project, directory, queue, found });
      return found.locals.length === count;
    });
    if (kept.length < lines.length) found.withoutLocals[file] = kept.join("\n");
  }

  return found;
}

function readLine(line: string, file: string, list: string[], reader: Reader): void {
  const { found, queue, directory } = reader;
  const [, name, value = line] = option.exec(line) ?? [];
  const isFindLinks = name === "-f" || name === "--find-links";
  if (isFindLinks || readsNoFile.test(name ?? "")) found.options.push(line);

  const hasSeveralOptions = name !== undefined && /\s-/.test(line);
  const isInImage = /^([^@:]*@\s*)?(file:(\/\/)?)?\//.test(value);
  const included = () => insideSource(posix.join(posix.dirname(file), value), file);
  if (hasSeveralOptions) found.paths.add(".");
  else if (remote.test(value) && value.includes("git+")) list.push(withName(value));
  else if (remote.test(value) || isInImage) return;
  else if (name === "-r" || name === "--requirement") queue.set(included(), found.named);
  else if (name === "-c" || name === "--constraint") queue.set(included(), found.constraints);
  else if (isFindLinks) for (const base of [posix.dirname(file), directory]) addWheelFolder(value, base, found);
  else if (name === "-e" || name === "--editable") readPath(value, true, file, reader);
  else if (name === undefined && namedRequirement.test(line) && !archive.test(line)) list.push(line);
  else if (name === undefined) readPath(line, false, file, reader);
  else if (!readsNoFile.test(name) || /^(file:|\.)/.test(value)) found.paths.add(".");
}

function addWheelFolder(value: string, base: string, found: Requirements): void {
  const path = plainPath.exec(value)?.[2];
  const folder = path === undefined ? "." : posix.join(base, path, ".");
  found.paths.add(folder);
  found.wheelFolders.add(folder);
}

function readPath(value: string, isEditable: boolean, file: string, { project, directory, found }: Reader): void {
  const [, namedExtras, written, extras = namedExtras] = plainPath.exec(value) ?? [];
  if (written === undefined) {
    found.paths.add(".");
    return;
  }

  const path = insideSource(posix.join(directory, written, "."), file);
  if (isPackage(project, path)) found.locals.push({ path, isEditable, extras: extras?.match(/[\w.-]+/g) ?? [] });
  else found.paths.add(project.hashes.has(path) ? path : ".");
}

export const isPackage = ({ hashes }: Project, directory: string): boolean =>
  ["pyproject.toml", "setup.py"].some((name) => hashes.has(posix.join(directory, name)));

/** @param file the file that refers to the path */
export function insideSource(path: string, file: string): string {
  if (path !== ".." && !path.startsWith("../")) return path;

  throw new InstallFailedError(
    `${file} refers to ${path.slice(0, 200)}, which is outside the source; use a source folder that contains both projects, and set install.file`,
  );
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

/** Returns the normalized name of a package, group or extra, or of the package in a requirement. */
export const packageName = (requirement: string): string =>
  (/[\w.-]+/.exec(requirement)?.[0] ?? "").replaceAll(/[-_.]+/g, "-").toLowerCase();

/** Whether a value is one line of a requirements file, and not an option of pip. */
export const isRequirement = (value: unknown): value is string =>
  typeof value === "string" && /^ *[A-Za-z0-9][^\p{Cc}\p{Zl}\p{Zp}]*$/u.test(value);

/** Only the server can distinguish a tag from a branch, so a ref counts as a tag if it looks like a version. */
const commitOrTag = /^[\da-f]{7,64}$|^v?\d+$|\d\.\d/;

function isPinned(requirement: string): boolean {
  const git = /\bgit\+[a-z]+:\/\/[^/]*[^@#\s]*@?([^#;\s]*)/.exec(requirement);
  return git ? commitOrTag.test(git[1] ?? "") : /^[^;]*(@|== *[\w.+!-]+($|[\s;,)]))/.test(requirement);
}

/** Returns the names of the requirements that have no exact version. */
export function unpinnedNames(required: readonly string[], constraints: readonly string[]): string[] {
  const pinned = new Set([...required, ...constraints].filter(isPinned).map(packageName));
  return [...new Set(required.map(packageName))].filter((name) => !pinned.has(name));
}
