/**
 * On GitHub, every job has the same paths, so cached files can refer to them. Here each job has different directories,
 * and a restore must adapt the files, as well as the names that tools derive from a path.
 */
import { hash } from "node:crypto";
import {
  chmodSync,
  existsSync,
  lstatSync,
  readFileSync,
  realpathSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, normalize, relative } from "node:path";
import type { ReadEntry } from "tar";
import { isInside } from "#util/paths.ts";
import { isSpecificPath, maxRewrittenBytes, type PathMove, pathRewriter } from "#util/rewrite-paths.ts";
import type { JobDirectories } from "../../runner/built-in.ts";
import { glob } from "../../runner/system/glob.ts";
import { jobPythons, namesIn, readText } from "../files.ts";

/** These tools verify their cached files, and do not depend on the paths in them. */
const verifiedByTool = /\/(\.gradle|go-build|_cacache|pnpm\/store)\//;
/** uv replaces the broken environments in its cache. */
const inUvCache = /\/(archive|builds|environments)-v\d+\//;

/** Each directory, with and without the links in its path. The order is part of the stored format. */
const pathsOf = ({ workspace, home, root = workspace }: JobDirectories): string[] =>
  [workspace, home, root].flatMap((path) => [path, realpathSync(path)]);

/** Describes where a job's files are, for the comment of an archive. */
export const originOf = (directories: JobDirectories): string => pathsOf(directories).map(encodeURIComponent).join(" ");

/** Adapts the entries of one archive to the job that restores it. */
export class Relocation {
  readonly #directories: JobDirectories;
  /** Empty for a stored archive without a comment (see `archive.ts`). */
  readonly #origin: readonly string[];
  readonly #moves: readonly PathMove[];
  readonly #files: string[] = [];
  #renames: readonly PathMove[] | undefined;

  constructor(directories: JobDirectories, origin: string | undefined) {
    this.#directories = directories;
    this.#origin = origin?.split(" ").map(decodeURIComponent) ?? [];
    this.#moves = pathsOf(directories)
      .map((to, index) => ({ from: this.#origin[index] ?? "", to }))
      .filter(({ from, to }) => from !== to && isSpecificPath(from))
      .sort((a, b) => b.from.length - a.from.length);
  }

  /** Call this before the entry is written. Its path must be absolute. */
  adapt(entry: ReadEntry): void {
    entry.path = this.#renamed(entry.path);
    if (entry.type === "File" && entry.size <= maxRewrittenBytes) this.#files.push(entry.path);

    const { linkpath: target } = entry;
    if (entry.type !== "SymbolicLink" || target === undefined) return;

    const move = this.#moves.find(({ from }) => isInside({ path: normalize(target), directory: normalize(from) }));
    entry.linkpath = this.#renamed(move ? join(move.to, relative(move.from, target)) : target);
  }

  /** Call this after all entries are written. @throws if a virtual environment cannot work in this job */
  finish(): void {
    this.#rewriteFiles();
    const environments = this.#files.filter((path) => basename(path) === "pyvenv.cfg").map((path) => dirname(path));
    const broken = environments.filter((directory) => this.#isBroken(directory));
    // `python -m venv` does not repair an existing environment.
    for (const directory of broken) rmSync(directory, { recursive: true, force: true });
    if (broken.length === 0) return;
    throw new Error(
      `the virtual environment ${broken[0]} needs a Python or a directory that this job does not have. Change the key, and include the full Python version in it.`,
    );
  }

  #rewriteFiles(): void {
    if (this.#moves.length === 0) return;

    const rewrite = pathRewriter([...this.#moves, ...(this.#renames ?? [])], Error);
    for (const path of this.#files.filter((file) => !verifiedByTool.test(file))) {
      const content = readFileSync(path);
      const rewritten = rewrite(path, content);
      if (rewritten === content) continue;

      const { mode, atime, mtime } = lstatSync(path);
      chmodSync(path, 0o600);
      writeFileSync(path, rewritten);
      chmodSync(path, mode);
      utimesSync(path, atime, mtime);
    }
  }

  #isBroken(environment: string): boolean {
    const jobPaths = pathsOf(this.#directories);
    const isRemovable =
      jobPaths.some((directory) => isInside({ path: environment, directory })) && !jobPaths.includes(environment);
    const python = join(environment, "bin/python");
    if (!isRemovable || inUvCache.test(environment) || !lstatSync(python, { throwIfNoEntry: false })) return false;
    if (this.#origin.length === 0) return true;
    if (existsSync(python)) return false;

    // A job can restore its cache before the step that installs Python.
    const base = /^home = (.*)/m.exec(readText(join(environment, "pyvenv.cfg")) ?? "")?.[1] ?? "";
    const pythons = jobPythons(this.#directories);
    return isInside({ path: normalize(base), directory: pythons })
      ? namesIn(pythons).length > 0
      : !jobPaths.some((directory) => isInside({ path: normalize(base), directory }));
  }

  #renamed(path: string): string {
    if (!/venvs\/|virtualenvs\/|-py3\.\d/.test(path)) return path;

    this.#renames ??= environmentRenames(this.#directories, this.#origin[1] ?? "");
    return this.#renames.reduce((result, { from, to }) => result.replace(from, to), path);
  }
}

/**
 * The name of an environment contains a hash: Poetry hashes the project's directory, and Pipenv the path of the
 * Pipfile.
 */
function environmentRenames(directories: JobDirectories, oldWorkspace: string): PathMove[] {
  const { workspace } = directories;
  const files = glob("**/pyproject.toml\n**/Pipfile", { ...directories, followLinks: false, excludeHidden: true });
  const projects = new Set(["", ...files.map(({ path }) => relative(workspace, dirname(path)))]);
  const suffixOf = (...path: string[]) => `-${hash("sha256", join(...path), "base64url").slice(0, 8)}`;
  return [...projects]
    .flatMap((project) => [project, join(project, "Pipfile")])
    .map((path) => ({
      from: suffixOf(oldWorkspace, path),
      to: suffixOf(realpathSync(workspace), path),
      isPrefix: true,
    }));
}
