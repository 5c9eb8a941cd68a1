import { posix } from "node:path";
import { isReservedName, maxNameBytes, maxPathBytes, reservedDirectory } from "#api/validation/paths.ts";
import type { Files } from "#files/port.ts";
import { withLongTmp } from "#runtime/executor/short-tmp.ts";
import { type ExecuteRequest, InvalidExecuteRequestError } from "#runtime/executor-client.ts";
import { isInside, rebase, segmentsOf } from "#util/paths.ts";

/** The same limit as in Linux. */
const maxLinks = 40;

/** A file operation breaks a rule. The message states the rule. */
export class InvalidOperationError extends Error {
  override readonly name = "InvalidOperationError";
}

/** Quotes a path for a message. Control characters are escaped, because names may contain them. */
export function quote(path: string): string {
  return JSON.stringify(path.length <= 200 ? path : `${path.slice(0, 197)}...`);
}

const startsAtHome = (path: string): boolean => path === "~" || path.startsWith("~/");

/** Applies the rules that depend only on the text of a path. Returns the problem, or undefined for a valid path. */
export function checkSessionPath(path: string): string | undefined {
  if (path === "") return 'the path is empty; use "." for the working directory of the session';
  if (!path.isWellFormed()) return `${quote(path)} is not valid Unicode`;
  if (path.includes("\0")) return `${quote(path)} contains a NUL character, which file names cannot contain`;
  if (Buffer.byteLength(path) > maxPathBytes) return `the path is longer than ${maxPathBytes} bytes`;

  const segments = segmentsOf(path);
  if (segments.some((name) => Buffer.byteLength(name) > maxNameBytes)) {
    return `a file name in ${quote(path)} is longer than ${maxNameBytes} bytes`;
  }

  if (path.startsWith("/")) return undefined;
  if (!isInside({ path: posix.normalize(startsAtHome(path) ? `.${path.slice(1)}` : path), directory: "." })) {
    return `${quote(path)} is outside the session; use a relative path that stays inside its working directory, or start with "~/"`;
  }

  return undefined;
}

/**
 * Translates the paths that clients send into paths below the directories of one session.
 *
 * Security does not depend on links staying as they were read. {@link Files} reads each link, and later opens the
 * result, through a held handle of the parent directory, and it never follows a link itself. If a process swaps in a
 * link between the two steps, the operation fails.
 */
export class SessionPaths {
  readonly #files: Files;
  readonly #workingDirectory: string;
  readonly #home: string | undefined;
  readonly #tmp: string | undefined;
  readonly #alias: string | undefined;
  /** Whether programs can use the alias too, and not only file operations. */
  readonly #isAliasReachable: boolean;
  readonly #roots: readonly string[];

  /** @param alias a second path for the working directory, which is then also the home directory */
  constructor(
    files: Files,
    { workingDir, platformEnv = {} }: Pick<ExecuteRequest, "workingDir" | "platformEnv">,
    alias?: string,
  ) {
    const { TMPDIR, KRUNTIME_ARTIFACTS_DIR } = platformEnv;
    const HOME = alias === undefined ? platformEnv.HOME : workingDir;
    this.#alias = alias;
    this.#isAliasReachable = alias !== undefined && platformEnv.HOME === alias;
    this.#files = files;
    this.#workingDirectory = workingDir;
    this.#home = HOME;
    this.#tmp = TMPDIR;
    this.#roots = [workingDir, HOME, TMPDIR, KRUNTIME_ARTIFACTS_DIR].filter((root) => root !== undefined);
  }

  /**
   * Returns the directory that a command starts in. The executor follows links in it, with the permissions of the
   * command. In a session whose working directory has an alias, it can be any directory of the container.
   *
   * @throws InvalidExecuteRequestError
   */
  commandDirectory(path = "."): string {
    const absolute = this.#absolute(path);
    const directory = `/${segmentsOf(absolute).join("/")}`;
    if (this.#isAliasReachable) return this.withAlias(directory);
    if (this.#alias !== undefined || this.contains(absolute)) return directory;
    throw new InvalidExecuteRequestError(
      `operation.command.directory: ${quote(path)} is outside the session; ${this.#rule}, or use cd in the command`,
    );
  }

  /** Returns the directory that an interpreter starts in. @throws InvalidOperationError */
  async contextDirectory(path: string): Promise<string> {
    return this.#alias === undefined ? this.resolve(path) : this.commandDirectory(path);
  }

  /** Whether an absolute path is inside the session, judged by its text alone. */
  contains(path: string): boolean {
    const normalized = posix.resolve(this.#belowRoot(path));
    return this.#roots.some((root) => isInside({ path: normalized, directory: root }));
  }

  /** Whether a resolved path is one of the directories of the session, which must not be removed or replaced. */
  isRoot(path: string): boolean {
    return this.#roots.includes(path);
  }

  /**
   * Returns the absolute path, without links, that `path` refers to. The result does not need to exist.
   *
   * @param last `keep` returns a link in the last position instead of its target
   * @throws InvalidOperationError if the path or a link in it leaves the session
   */
  async resolve(path: string, last: "follow" | "keep" = "follow"): Promise<string> {
    const pending = segmentsOf(this.#absolute(path));
    let current = "/";
    let links = 0;
    let via = "";
    for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
      const parent = current;
      current = posix.join(parent, name);
      if (name === ".." || this.#roots.some((root) => isInside({ path: root, directory: current }))) continue;
      // The agent never looks at anything outside the session, so errors reveal nothing about it.
      if (!this.contains(parent)) break;
      if (isReservedName(name)) {
        throw new InvalidOperationError(`${quote(path)} uses the reserved name ${reservedDirectory}; use another name`);
      }

      const target = last === "keep" && pending.length === 0 ? undefined : await this.#files.readLink(current);
      if (target === undefined) continue;

      via = ` (${quote(this.shorten(current))} is a link to ${quote(target)})`;
      if (++links > maxLinks) {
        throw new InvalidOperationError(`${quote(path)} goes through more than ${maxLinks} links, probably in a loop`);
      }

      if (target.includes("\uFFFD")) throw new InvalidOperationError(`${quote(path)} is not valid UTF-8${via}`);

      pending.unshift(...segmentsOf(this.#belowRoot(target)));
      current = target.startsWith("/") ? "/" : parent;
    }

    if (this.contains(current)) return current;
    throw new InvalidOperationError(`${quote(path)} is outside the session${via}; ${this.#rule}`);
  }

  /** Returns a resolved path as the session's programs know it. */
  withAlias(path: string): string {
    if (this.#alias === undefined) return path;
    return rebase(path, { from: this.#workingDirectory, to: this.#alias }) ?? path;
  }

  /** Rewrites the absolute paths in a message the way a client would write them. */
  shorten(text: string): string {
    const relative = text.replaceAll(`${this.#workingDirectory}/`, "");
    return this.#home === undefined ? relative : relative.replaceAll(`${this.#home}/`, "~/");
  }

  get #rule(): string {
    return `use a path relative to the session's working directory (${this.#workingDirectory}), or a path below ~, $TMPDIR or $KRUNTIME_ARTIFACTS_DIR`;
  }

  #absolute(path: string): string {
    if (path.startsWith("/")) return this.#belowRoot(path);
    if (startsAtHome(path) && this.#home !== undefined) return `${this.#home}${path.slice(1)}`;
    return `${this.#workingDirectory}/${path}`;
  }

  /**
   * The volume may be reached through a link, as `/tmp` is on macOS. Commands then print paths that start with its real
   * path.
   */
  #belowRoot(path: string): string {
    const { root, realRoot } = this.#files;
    return (
      (this.#alias === undefined ? undefined : rebase(path, { from: this.#alias, to: this.#workingDirectory })) ??
      rebase(path, { from: realRoot, to: root }) ??
      (this.#tmp === undefined ? path : withLongTmp(path, this.#tmp))
    );
  }
}
