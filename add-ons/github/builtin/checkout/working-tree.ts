/** Reads the user's working tree in a local run. Nothing here changes the user's repository. */
import { cpSync, lstatSync, mkdirSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { mayOverlap } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { namesIn } from "../files.ts";
import { captureOutput, run } from "../programs.ts";

export interface WorkingTree {
  readonly directory: string;
  readonly gitDirectory: string;
  /** Not set if the directory is not a repository, or has no commits. */
  readonly commit: string | undefined;
  /** The current branch as a full ref. Empty if `HEAD` is detached. */
  readonly ref: string;
  readonly origin: string | undefined;
  readonly isShallow: boolean;
  /** Set for a partial clone, such as `blob:none`. */
  readonly filter: string | undefined;
}

/** Returns undefined for a bare repository, which is fetched from in the same way as a URL. */
export async function inspectWorkingTree(context: BuiltInContext, directory: string): Promise<WorkingTree | undefined> {
  const gitOutput = (...args: string[]) => captureOutput(context, "git", args, asUser(context, directory));
  const [commit, ref = "", origin, shallow, filter, gitDirectory = ".git", bare] = await Promise.all([
    gitOutput("rev-parse", "--quiet", "--verify", "HEAD"),
    gitOutput("symbolic-ref", "--quiet", "HEAD"),
    gitOutput("config", "remote.origin.url"),
    gitOutput("rev-parse", "--is-shallow-repository"),
    gitOutput("config", "remote.origin.partialclonefilter"),
    gitOutput("rev-parse", "--git-common-dir"),
    gitOutput("rev-parse", "--is-bare-repository"),
  ]);
  if (bare === "true") return undefined;
  return {
    directory,
    gitDirectory: resolve(directory, gitDirectory),
    commit,
    ref,
    origin,
    isShallow: shallow === "true",
    filter,
  };
}

/**
 * The user's global Git configuration can ignore more files, such as `.env`. The job's home directory does not have it.
 */
function asUser(context: BuiltInContext, cwd: string) {
  return { cwd, capture: true, env: { HOME: context.env().RUNNER_USER_HOME ?? context.directories.home } };
}

/**
 * Applies the uncommitted changes to a checkout of `HEAD`: deleted files, changed files, and new files that are not
 * ignored.
 * @param excluded the paths that a sparse checkout leaves out
 */
export async function copyChanges(
  context: BuiltInContext,
  { directory }: WorkingTree,
  target: string,
  excluded: ReadonlySet<string>,
): Promise<number> {
  const list = (...args: string[]) => run(context, "git", ["--no-optional-locks", ...args], asUser(context, directory));
  const diff = (filter: string) =>
    list("diff", "-z", "--name-only", "--no-renames", "--ignore-submodules", `--diff-filter=${filter}`, "HEAD", "--");
  const lists = await Promise.all([diff("D"), diff("d"), list("ls-files", "-z", "--others", "--exclude-standard")]);
  const [deleted = [], changed = [], added = []] = lists.map((text) =>
    text.split("\0").filter((path) => path !== "" && !excluded.has(path)),
  );
  // Deletions come first, because a directory can have replaced a file or a symbolic link.
  for (const path of deleted) remove(join(target, path));
  for (const path of [...changed, ...added]) copy(context, join(directory, path), join(target, path));
  return deleted.length + changed.length + added.length;
}

/** Copies a directory that has no commits to fetch. */
export function copyDirectory(context: BuiltInContext, directory: string, target: string): void {
  for (const name of namesIn(directory)) if (name !== ".git") copy(context, join(directory, name), join(target, name));
}

const remove = (path: string) => rmSync(path, { recursive: true, force: true });

function copy({ directories }: BuiltInContext, from: string, to: string): void {
  // The state of a local cluster can be inside the working tree, and must not be copied into itself.
  if (mayOverlap(resolve(from), directories.workspace)) return;

  remove(to);
  mkdirSync(dirname(to), { recursive: true });
  const isCopyable = (path: string) => {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats !== undefined && (stats.isFile() || stats.isDirectory() || stats.isSymbolicLink());
  };

  cpSync(from, to, { recursive: true, verbatimSymlinks: true, filter: isCopyable });
}
