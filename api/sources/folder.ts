/** The limits on a source that is a folder. Clients apply them when they pack it, and the agent when it unpacks it. */

/**
 * The maximum size of a compressed archive in `source.archive`. In base64, it is as long as the longest inline script.
 */
export const maxInlineArchiveBytes = 192 * 1024;

/** The limits on the unpacked folder. */
export const sourceLimits = { entries: 20_000, bytes: 256 * 1024 * 1024, depth: 100 } as const;

/** Whether a source is a tree of files instead of a single script. */
export const isTree = (source: { repoURL?: string; archive?: string; upload?: object } | undefined): boolean =>
  (source?.repoURL ?? source?.archive ?? source?.upload) !== undefined;
