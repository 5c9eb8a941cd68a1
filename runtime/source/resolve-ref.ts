/**
 * Selects the ref that a name stands for. `git fetch NAME` silently prefers a tag to a branch, so anyone who can push a
 * tag could replace a protected branch.
 */
import { isCommitId } from "#api/sources/git.ts";
import { SourceFailedError } from "#runtime/source/port.ts";

/** Returns whether Git can fetch the name without choosing between refs. */
export const isUnambiguous = (name: string): boolean => name === "HEAD" || isCommitId(name);

/** Returns the full names that gitrevisions(7) allows for a name. */
export const candidatesOf = (name: string): string[] =>
  name.startsWith("refs/")
    ? [name]
    : [`refs/heads/${name}`, `refs/tags/${name}`, `refs/${name}`, `refs/remotes/${name}`, `refs/remotes/${name}/HEAD`];

/**
 * Returns the full name of the ref, or undefined if the repository has no such ref.
 * @param listing the output of `git ls-remote`
 * @throws SourceFailedError if the name stands for different commits
 */
export function resolveRef(name: string, listing: string): string | undefined {
  const objects = new Map(listing.split("\n").map((line) => [line.split("\t")[1], line.split("\t")[0]]));
  const found = candidatesOf(name).filter((ref) => objects.has(ref));
  // A mirror's remote-tracking branches are often behind its own branches.
  const rivals = found.filter((ref) => !ref.startsWith("refs/remotes/"));
  // The line with ^{} has the commit of an annotated tag.
  const commits = new Set(rivals.map((ref) => objects.get(`${ref}^{}`) ?? objects.get(ref)));
  if (commits.size <= 1) return found[0];
  throw new SourceFailedError(
    `"${name}" is ambiguous, because ${rivals.join(" and ")} are different commits; set commitSHA to one of these full names`,
  );
}
