/**
 * Virtual environments, editable installs and Git worktrees record absolute paths. Unless those paths are rewritten, a copy of a
 * session uses and modifies the files of its original.
 */
import { maxPathBytes } from "#api/paths.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { rebase, type SessionFiles, savedDirectories } from "./format.ts";

/** A file is rewritten in memory. Larger files are restored unchanged. */
export const maxRelocatedBytes = 8 * 1024 * 1024;

/** Returns the content of a file with the paths of the new session. */
export type Relocate = (path: string, content: Buffer) => Buffer;

/** Each saved directory, with and without the links in its path. The order is part of the stored format. */
function pathsOf({ files, layout }: SessionFiles): string[] {
  const paths = [...savedDirectories(layout).values()];
  return paths.flatMap((path) => [path, rebase(path, files.root, files.realRoot) ?? path]);
}

/** Describes where a session's files are, for the comment of its archive. */
export const originOf = (session: SessionFiles): string => pathsOf(session).map(encodeURIComponent).join(" ");

/** The encoding latin1 preserves every byte of a file, whatever its real encoding is. */
const asLatin1 = (path: string): string => Buffer.from(path).toString("latin1");

function parseOrigin(origin: string): string[] {
  try {
    return origin.split(" ").map(decodeURIComponent);
  } catch (cause) {
    throw new ArtifactInvalidError("the archive is not a snapshot: its comment is not a list of paths", { cause });
  }
}

/** A path such as `/workspace` is too common to identify a session. */
const isSpecific = (path: string): boolean => /^\/[^/]+\/./.test(path) && path.length <= maxPathBytes;

const isCompiled = (path: string, content: Buffer): boolean =>
  path.endsWith(".pyc") || content.toString("latin1", 0, 4) === "\x7fELF";

/** Returns undefined if the session has the paths of its origin. @throws ArtifactInvalidError, also from the result */
export function relocator(origin: string, session: SessionFiles): Relocate | undefined {
  const [before, after] = [parseOrigin(origin), pathsOf(session)];
  // The artifacts directory differs for each attempt, which is no reason to change the files of a resumed session.
  if (after.slice(0, 4).every((path, index) => path === before[index])) return undefined;
  const moves = new Map<string, { readonly text: string; readonly code: string }>();
  for (const [index, to] of after.entries()) {
    const from = asLatin1(before[index] ?? "");
    // Text gets the path with its links, which stays valid when the session moves again.
    const text = asLatin1(after[index - (index % 2)] ?? to);
    if (isSpecific(from) && !moves.has(from)) moves.set(from, { text, code: asLatin1(to) });
  }
  const sources = [...moves.keys()].sort((a, b) => b.length - a.length);
  const needles = sources.map((from) => Buffer.from(from, "latin1"));
  const anySource = sources.map((from) => from.replace(/[^\w/]/g, "\\$&")).join("|");
  // In compiled code, any byte can follow a string.
  const [inText, inCode] = [new RegExp(`(?:${anySource})(?![\\w-]|\\.\\w)`, "g"), new RegExp(anySource, "g")];

  return (path, content) => {
    if (!needles.some((needle) => content.includes(needle))) return content;
    const isText = !content.includes(0);
    // Other binary formats have checksums.
    if (!isText && !isCompiled(path, content)) return content;
    let growth = 0;
    const rewritten = content.toString("latin1").replace(isText ? inText : inCode, (from) => {
      const to = moves.get(from)?.[isText ? "text" : "code"] ?? from;
      // Offsets in compiled code must not move. Python recompiles a module whose source has a new size.
      if (!isText && to.length !== from.length) return from;
      growth += to.length - from.length;
      if (growth > 4 * maxRelocatedBytes) throw new ArtifactInvalidError(`"${path}" has too many paths to rewrite`);
      return to;
    });
    return Buffer.from(rewritten, "latin1");
  };
}
