/**
 * Adapter: decides which files of a folder stay on this machine. In a repository, Git decides, and a tracked file is
 * always uploaded. In any other folder, Git has no say and need not be installed, so the .gitignore files decide.
 */
import { existsSync, readdirSync } from "node:fs";
import { readdir, realpath, stat } from "node:fs/promises";
import { basename, dirname, join, posix, relative, sep } from "node:path";
import { reservedDirectory } from "#api/validation/paths.ts";
import { readFileLimited } from "#system/read-limited.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { isInside } from "#util/paths.ts";
import { type GitFiles, isIgnoredFolder, listGitFiles } from "./git-files.ts";
import { type IgnoreRule, matchingRule, parseGitignore } from "./gitignore.ts";
import type { LeftOut } from "./left-out.ts";

export interface SelectionOptions {
  /** If false, neither Git nor .gitignore applies, and all files count as untracked. */
  readonly gitignore?: boolean;
  /** Returns a further reason to leave out an untracked entry. */
  readonly untrackedReason?: (file: string) => string | undefined;
}

/** The rules that apply in one directory. Each `prefix` leads from the directory of its rules to this directory. */
interface Scope {
  readonly git?: { readonly files: GitFiles; readonly prefix: string } | undefined;
  /** Set where Git does not decide about untracked files. Innermost first. */
  readonly gitignores?: readonly Gitignore[] | undefined;
  /** Set if the directory is uploaded only because it has tracked files. */
  readonly untrackedReason?: string | undefined;
}

interface Gitignore {
  readonly rules: readonly IgnoreRule[];
  readonly prefix: string;
}

const secretName = /^\.(envrc|(env|secrets)(\..*)?)$/;
const neverIncluded = new Map([
  [".git", "Git data"],
  [reservedDirectory, "kruntimes data"],
]);
const ignoredTarget = "links to an ignored file";

/** Paths are relative to the folder, contain no links, and have `/` as the separator. */
export class FileSelection {
  readonly #root: string;
  readonly #options: SelectionOptions;
  readonly #scopes = new Map<string, Scope>();

  /** @param root the real path of the folder */
  constructor(root: string, options: SelectionOptions = {}) {
    this.#root = root;
    this.#options = options;
  }

  /**
   * Returns why an entry is left out, or undefined if it is not. The caller has checked its parent directories.
   * @throws SourceFolderError if Git fails
   */
  async reason(
    path: string,
    entry: { isDirectory(): boolean; isSymbolicLink(): boolean },
  ): Promise<string | undefined> {
    const reason = await this.#ownReason(path, entry.isDirectory());
    if (reason !== undefined || !entry.isSymbolicLink()) return reason;

    // A link must not bring in a file that would otherwise stay on this machine.
    const target = await realpath(join(this.#root, path)).catch(() => undefined);
    if (target === undefined || !isInside({ path: target, directory: this.#root, separator: sep })) return undefined;

    const isLeftOut = await this.#covers(pathIn(this.#root, target), (await stat(target)).isDirectory());
    return isLeftOut ? ignoredTarget : undefined;
  }

  /** Returns the tracked files and submodules that are not checked out, in the repositories that were visited. */
  notCheckedOut(): LeftOut[] {
    return [...this.#scopes].flatMap(([directory, { git }]) =>
      (git?.prefix === "" ? git.files.optional : [])
        .map((path) => posix.join(directory, path))
        .filter((path) => isMissingOrEmpty(join(this.#root, path)))
        .map((path) => ({ path, reason: "not checked out" })),
    );
  }

  async #covers(path: string, isDirectory: boolean): Promise<boolean> {
    if (path === "" || path === ".") return false;
    return (await this.#covers(posix.dirname(path), true)) || (await this.#ownReason(path, isDirectory)) !== undefined;
  }

  async #ownReason(path: string, isDirectory: boolean): Promise<string | undefined> {
    const name = posix.basename(path);
    if (neverIncluded.has(name)) return neverIncluded.get(name);

    const scope = await this.#scope(posix.dirname(path));
    return scope.git?.files.tracks(scope.git.prefix + name)
      ? undefined
      : this.#untrackedReason(scope, path, isDirectory);
  }

  async #untrackedReason(scope: Scope, path: string, isDirectory: boolean): Promise<string | undefined> {
    const { git, gitignores } = scope;
    const [name, file] = [posix.basename(path), join(this.#root, path)];
    const reason = scope.untrackedReason ?? this.#options.untrackedReason?.(file);
    if (reason !== undefined) return reason;
    if (secretName.test(name)) return "may contain secrets";
    if (gitignores !== undefined) return isListed(gitignores, name, isDirectory) ? "listed in .gitignore" : undefined;
    if (git === undefined || git.files.has(git.prefix + name)) return undefined;

    // Git does not list empty directories either.
    return isDirectory && !(await hasFiles(file)) ? undefined : "ignored by Git";
  }

  async #scope(path: string): Promise<Scope> {
    if (this.#options.gitignore === false) return {};

    const scope = this.#scopes.get(path) ?? (path === "." ? await rootScope(this.#root) : await this.#childScope(path));
    this.#scopes.set(path, scope);
    return scope;
  }

  async #childScope(path: string): Promise<Scope> {
    const parent = await this.#scope(posix.dirname(path));
    const [name, directory] = [posix.basename(path), join(this.#root, path)];
    const untrackedReason = await this.#untrackedReason(parent, path, true);
    const git = parent.git?.files.hasFilesIn(parent.git.prefix + name) ? descend(parent.git, name) : undefined;
    if (git === undefined && isRepository(directory))
      return { git: { files: await listGitFiles(directory, directory), prefix: "" }, untrackedReason };
    if (git !== undefined && parent.gitignores === undefined) return { git, untrackedReason };

    const outer = (parent.gitignores ?? []).map((gitignore) => descend(gitignore, name));
    return { git, gitignores: [...(await gitignoresIn(directory)), ...outer], untrackedReason };
  }
}

/**
 * Lists what an upload of the folder leaves out, without following links.
 * @param isCandidate limits the search
 * @throws SourceFolderError if Git fails
 */
export async function findLeftOut(
  root: string,
  isCandidate: (path: string) => boolean = () => true,
): Promise<(LeftOut & { readonly isDirectory: boolean })[]> {
  const selection = new FileSelection(root);
  const found: (LeftOut & { isDirectory: boolean })[] = [];

  async function walk(prefix: string): Promise<void> {
    // The upload itself reports a directory that cannot be read.
    for (const entry of await readdir(join(root, prefix), { withFileTypes: true }).catch(() => [])) {
      const path = prefix + entry.name;
      if (!isCandidate(path)) continue;

      const reason = await selection.reason(path, entry);
      if (reason !== undefined) found.push({ path, reason, isDirectory: entry.isDirectory() });
      else if (entry.isDirectory()) await walk(`${path}/`);
    }
  }

  await walk("");
  return found;
}

export const pathIn = (root: string, file: string): string => relative(root, file).replaceAll(sep, "/");

/** As in Git, the innermost file that has a matching rule decides. */
function isListed(gitignores: readonly Gitignore[], name: string, isDirectory: boolean): boolean {
  for (const { rules, prefix } of gitignores) {
    const rule = matchingRule(rules, prefix + name, isDirectory);
    if (rule !== undefined) return !rule.isNegated;
  }

  return false;
}

/** If the repository ignores the folder itself, such as `dist`, its rules do not apply, because the user chose it. */
async function rootScope(root: string): Promise<Scope> {
  const repository = repositoryOf(root);
  if (repository === undefined) return { gitignores: await gitignoresIn(root) };

  const git = { files: await listGitFiles(repository, root), prefix: "" };
  return (await isIgnoredFolder(repository, root)) ? { git, gitignores: await gitignoresIn(root) } : { git };
}

const descend = <T extends { readonly prefix: string }>(rules: T, name: string): T => ({
  ...rules,
  prefix: `${rules.prefix}${name}/`,
});

async function gitignoresIn(directory: string): Promise<Gitignore[]> {
  const file = join(directory, ".gitignore");
  if (!(await stat(file).catch(() => undefined))?.isFile()) return [];
  return [{ rules: parseGitignore(await readFileLimited(file)), prefix: "" }];
}

const isRepository = (directory: string): boolean => existsSync(join(directory, ".git"));

/** The directory `.git` is not a part of its repository's files. */
function repositoryOf(directory: string): string | undefined {
  if (isRepository(directory)) return directory;
  return dirname(directory) === directory || basename(directory) === ".git"
    ? undefined
    : repositoryOf(dirname(directory));
}

const isMissingOrEmpty = (path: string): boolean =>
  !existsSync(path) || tryOrUndefined(() => readdirSync(path))?.length === 0;

async function hasFiles(directory: string): Promise<boolean> {
  // An ignored directory does not have to be readable.
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => undefined);
  if (entries === undefined) return true;

  for (const entry of entries) {
    if (!entry.isDirectory() || (await hasFiles(join(directory, entry.name)))) return true;
  }

  return false;
}
