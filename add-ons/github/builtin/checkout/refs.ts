/** Decides what `actions/checkout` fetches for a ref. */

export interface Target {
  /** The ref or commit to fetch. */
  readonly revision: string;
  /** The full name under which the job sees the commit, such as `refs/heads/main`. Empty for a detached commit. */
  readonly ref: string;
}

export const branchOf = (ref: string): string | undefined => /^refs\/heads\/(.+)$/.exec(ref)?.[1];

/**
 * Returns what a name can refer to, in order of precedence. As on GitHub, a branch wins over a tag.
 * @param isLocal whether the source is a user's clone, in which most branches exist only as remote-tracking branches
 */
export function candidatesFor(name: string, isLocal: boolean): Target[] {
  const refs = name.startsWith("refs/") ? [name] : [`refs/heads/${name}`, `refs/tags/${name}`];
  return refs.flatMap((ref) => {
    const branch = isLocal ? branchOf(ref) : undefined;
    return [{ revision: ref, ref }, ...(branch ? [{ revision: `refs/remotes/origin/${branch}`, ref }] : [])];
  });
}

/** Returns the ref in which the job's repository stores a fetched ref. */
export function trackingRef(ref: string): string | undefined {
  if (ref.startsWith("refs/tags/")) return ref;
  if (ref.startsWith("refs/pull/")) return ref.replace("refs/", "refs/remotes/");

  const branch = branchOf(ref);
  return branch && `refs/remotes/origin/${branch}`;
}

/**
 * Returns the commits at which a history of the given depth ends.
 * @param history the output of `git rev-list --parents`
 */
export function commitsAtDepth(history: string, head: string, depth: number): string[] {
  const lines = history.split("\n").map((line) => line.split(" "));
  const parents = new Map(lines.map(([commit, ...rest]) => [commit, rest]));
  const depths = new Map([[head, 1]]);
  for (const [commit, level] of depths) {
    if (level === depth) continue;

    for (const parent of parents.get(commit) ?? []) if (!depths.has(parent)) depths.set(parent, level + 1);
  }

  return [...depths].filter(([, level]) => level === depth).map(([commit]) => commit);
}

/** Removes the user name and password from an HTTP URL, so that they do not reach the job's repository or the log. */
export const withoutCredentials = (url: string): string => url.replace(/^(https?:\/\/)[^/]*@/i, "$1");
