/** Adapter: asks Git which files of a directory belong to its repository. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { cp, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative, resolve, sep } from "node:path";
import { readFileLimited } from "#system/read-limited.ts";
import { SourceFolderError } from "./folder-error.ts";

/** The files that Git tracks or would add. Paths are relative to the listed directory, with `/` as the separator. */
export class GitFiles {
  /** The tracked entries that a checkout can lack: submodules, and the files outside a sparse checkout. */
  readonly optional: string[] = [];
  readonly #ignoresCase: boolean;
  readonly #entries = new Set<string>();
  readonly #directories = new Set<string>();
  /** The tracked files, and the directories that contain them. */
  readonly #tracked = new Set<string>();

  /** @param listed the output of `git ls-files -z -t --stage` */
  constructor(listed: string, ignoresCase: boolean) {
    this.#ignoresCase = ignoresCase;
    for (const [, tag, mode, path = ""] of listed.matchAll(/(?:\? |(\w) (\d+) \w+ \d\t)([^\0]*?)\/?\0/g)) {
      const key = this.#key(path);
      const parents = Array.from(key.matchAll(/\//g), ({ index }) => key.slice(0, index));
      this.#entries.add(key);
      for (const parent of parents) this.#directories.add(parent);
      for (const tracked of tag === undefined ? [] : [key, ...parents]) this.#tracked.add(tracked);
      if (tag === "S" || mode === "160000") this.optional.push(path);
    }
  }

  has(path: string): boolean {
    return this.#entries.has(this.#key(path)) || this.hasFilesIn(path);
  }

  tracks(path: string): boolean {
    return this.#tracked.has(this.#key(path));
  }

  /** The result is false for a submodule or a nested repository, because Git lists only its name. */
  hasFilesIn(directory: string): boolean {
    return this.#directories.has(this.#key(directory));
  }

  /** On macOS and Windows, Git can spell a name differently than the file system. */
  #key(path: string): string {
    return this.#ignoresCase ? path.normalize().toLowerCase() : path.normalize();
  }
}

/**
 * @param repository the directory that contains `.git`
 * @throws SourceFolderError if Git fails
 */
export function listGitFiles(repository: string, directory: string): Promise<GitFiles> {
  return askGit(repository, async (options) => {
    const args = ["ls-files", "-z", "-t", "--stage", "--cached", "--others", "--exclude-standard"];
    return new GitFiles(await git(directory, [...options, ...args]), existsSync(join(repository, ".GIT")));
  });
}

/** @throws SourceFolderError if Git fails */
export async function isIgnoredFolder(repository: string, directory: string): Promise<boolean> {
  if (directory === repository) return false;

  const path = `./${relative(repository, directory).replaceAll(sep, "/")}`;
  return askGit(repository, async (options) => {
    try {
      await git(repository, [...options, "check-ignore", "--quiet", "--no-index", path]);
      return true;
    } catch (error) {
      if (error instanceof GitError && error.code === 1) return false;
      throw error;
    }
  });
}

/** @param ask passes the options to Git */
async function askGit<T>(repository: string, ask: (options: readonly string[]) => Promise<T>): Promise<T> {
  try {
    return await ask([]);
  } catch (cause) {
    if (!(cause instanceof GitError)) throw cause;

    const problem = cause.code === "ENOENT" ? "Git is not installed; install it" : cause.message;
    const advice = "To upload the folder without Git, copy it out of the repository, without .git";
    const message = `could not ask Git which files of the repository ${repository} to upload: ${problem}\n${advice}`;
    return askScratchRepository(repository, ask).catch(() => {
      throw new SourceFolderError(message, { cause });
    });
  }
}

/**
 * Git does not open a repository that belongs to another user, which is common in containers, because its configuration
 * can start programs. An empty repository gets only the list of tracked files and the ignore rules.
 */
async function askScratchRepository<T>(repository: string, ask: (options: readonly string[]) => Promise<T>) {
  const { own, common } = await gitDirectories(repository);
  const scratch = await mkdtemp(join(tmpdir(), "kruntimes-ignore-"));
  try {
    await git(scratch, ["init", "--quiet", "--template="]);
    // This fails if the repository's data is missing, so that tracked files never count as untracked.
    const indexes = (await readdir(own)).filter((name) => /^(index$|sharedindex\.)/.test(name));
    const excludes = existsSync(join(common, "info/exclude")) ? ["info/exclude"] : [];
    for (const name of [...indexes, ...excludes])
      await cp(join(indexes.includes(name) ? own : common, name), join(scratch, ".git", name), { dereference: true });

    return await ask([`--git-dir=${join(scratch, ".git")}`, `--work-tree=${repository}`]);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** In a submodule or a linked worktree, `.git` is a file that names the directory. See gitrepository-layout(5). */
async function gitDirectories(repository: string): Promise<{ own: string; common: string }> {
  const read = async (file: string) => (await readFileLimited(file).then(String, () => "")).trimEnd();
  const gitFile = await read(join(repository, ".git"));
  const own = resolve(repository, gitFile.replace(/^gitdir: /, "") || ".git");
  return { own, common: resolve(own, await read(join(own, "commondir"))) };
}

class GitError extends Error {
  /** The exit code, or the error code if Git could not be started. */
  readonly code: unknown;

  constructor(message: string, code: unknown) {
    super(message);
    this.code = code;
  }
}

/** In a Git hook, these variables would select another repository, or change the meaning of a path. */
const hookVariables = /^GIT_(DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|OBJECT_DIRECTORY|\w+_PATHSPECS)$/;

function git(directory: string, args: readonly string[]): Promise<string> {
  const inherited = Object.entries(process.env).filter(([name]) => !hookVariables.test(name));
  // A partial clone fetches a missing .gitignore, and a repository can configure any program as its transport.
  const env = { ...Object.fromEntries(inherited), GIT_ALLOW_PROTOCOL: "none" };
  // A repository can configure any program as its file system monitor.
  const command = ["-C", directory, "-c", "core.fsmonitor=", ...args];
  return new Promise((resolve, reject) => {
    execFile(
      "git",
      command,
      { env, maxBuffer: Number.POSITIVE_INFINITY, windowsHide: true },
      (error, stdout, stderr) =>
        error ? reject(new GitError(stderr.trim() || error.message, error.code)) : resolve(stdout),
    );
  });
}

/** Returns the commit of a folder, with `-dirty` if the folder differs from it. Returns undefined if Git cannot tell. */
export async function commitOfFolder(directory: string): Promise<string | undefined> {
  try {
    // The second argument fails if the commit does not contain the folder.
    const [commit] = (await git(directory, ["rev-parse", "HEAD", "HEAD:./"])).split("\n");
    // A repository can configure any program as a filter, and `git status` would start it.
    const settings = (await git(directory, ["config", "-z", "--name-only", "--list"])).split("\0");
    const filters = settings.filter((name) => name.startsWith("filter."));
    if (filters.some((name) => name.includes("="))) return undefined;

    const options = ["--no-optional-locks", ...filters.flatMap((name) => ["-c", `${name}=`])];
    const status = ["status", "--porcelain", "--untracked-files=normal", "--ignore-submodules=dirty", "."];
    return (await git(directory, [...options, ...status])) === "" ? commit : `${commit}-dirty`;
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}
