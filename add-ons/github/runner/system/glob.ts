/**
 * Finds files by the rules of GitHub's `@actions/glob`. The functions are synchronous, because expressions call them.
 */
import { closeSync, lstatSync, openSync, readdirSync, readSync, realpathSync, statSync } from "node:fs";
import { posix } from "node:path";
import { unlessErrno } from "#util/fallback.ts";
import { isInside } from "#util/paths.ts";
import { type GlobBase, matches, mayContainMatch, parsePatterns, searchRoots } from "../glob-patterns.ts";

/** Missing files and broken links do not match. */
const unresolvable = ["ENOENT", "ENOTDIR", "ELOOP"];

export interface GlobOptions extends GlobBase {
  /** Whether to search the directories that symbolic links point to. Defaults to true. */
  readonly followLinks?: boolean;
  /** Whether a matching directory also matches everything in it. Defaults to true. */
  readonly descendants?: boolean;
  /** Whether to skip files and directories whose names begin with a dot. Defaults to false. */
  readonly excludeHidden?: boolean;
}

export interface GlobMatch {
  /** The absolute path. */
  readonly path: string;
  readonly isDirectory: boolean;
}

/**
 * @param text one pattern on each line. `!` excludes, `#` starts a comment, and a later pattern overrides an earlier
 * one.
 */
export function glob(text: string, options: GlobOptions): GlobMatch[] {
  const { followLinks = true, descendants = true, excludeHidden = false } = options;
  const patterns = parsePatterns(text, options, descendants);
  const found: GlobMatch[] = [];
  const visit = (path: string, ancestors: readonly string[]): void => {
    if (excludeHidden && posix.basename(path).startsWith(".")) return;

    const stats = unlessErrno(unresolvable, () => (followLinks ? statSync(path) : lstatSync(path)));
    if (stats === undefined) return;

    const isDirectory = stats.isDirectory();
    const real = isDirectory && followLinks ? realpathSync(path) : path;
    if (ancestors.includes(real)) return; // The links form a cycle.
    if (matches(patterns, path, isDirectory)) found.push({ path, isDirectory });
    if (!isDirectory || !mayContainMatch(patterns, path)) return;

    for (const name of readdirSync(path).sort()) visit(posix.join(path, name), [...ancestors, real]);
  };

  for (const root of searchRoots(patterns)) visit(root, []);
  return found;
}

/**
 * `hashFiles()`: the SHA-256 of the SHA-256 of each matching file in the workspace, or an empty string if no file
 * matches.
 */
export function hashFiles(args: readonly string[], base: GlobBase): string {
  const followLinks = args[0]?.toLowerCase() === "--follow-symbolic-links";
  const files = glob(args.slice(followLinks ? 1 : 0).join("\n"), { ...base, followLinks }).filter(
    ({ path }) =>
      isInside({ path, directory: base.workspace }) && unlessErrno(unresolvable, () => statSync(path))?.isFile(),
  );
  if (files.length === 0) return "";

  const total = sha256();
  for (const { path } of files) total.update(hashOf(path));
  return total.digest("hex");
}

/** Loading the module takes several milliseconds, and most steps do not need it. */
const sha256 = () => process.getBuiltinModule("node:crypto").createHash("sha256");

export function hashOf(path: string): Buffer {
  const hash = sha256();
  const buffer = Buffer.allocUnsafe(64 * 1024);
  const file = openSync(path, "r");
  try {
    for (let size = readSync(file, buffer); size > 0; size = readSync(file, buffer)) {
      hash.update(buffer.subarray(0, size));
    }
  } finally {
    closeSync(file);
  }

  return hash.digest();
}
