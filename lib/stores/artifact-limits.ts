const mebibyte = 1024 * 1024;
const gibibyte = 1024 * mebibyte;

/**
 * The limits on an unpacked directory artifact. They also apply when it is packed, so that every stored artifact can be
 * staged.
 */
export interface TreeLimits {
  /** Files and directories. */
  readonly entries: number;
  /** Bytes of all files together. */
  readonly bytes: number;
  /** Levels of directories. */
  readonly depth: number;
  /** Whether the tree can contain symbolic links. They are copied, and never followed. */
  readonly allowsLinks?: true;
}

export interface ArtifactLimits {
  /** Artifacts of one Run. */
  readonly artifacts: number;
  /** The stored size of one artifact in bytes. Directories are measured compressed. */
  readonly artifactBytes: number;
  /** Bytes of all artifacts of one Run as they are stored. */
  readonly totalBytes: number;
  readonly tree: TreeLimits;
}

/**
 * Derives all limits from a Runtime's `maxArtifactBytes`. The tree limits allow any realistic build output, but stop an
 * archive bomb.
 */
export function artifactLimitsFor(artifactBytes: number): ArtifactLimits {
  const totalBytes = Math.max(10 * gibibyte, 2 * artifactBytes);
  return { artifacts: 32, artifactBytes, totalBytes, tree: { entries: 100_000, bytes: totalBytes, depth: 100 } };
}

/** 4 GiB fit into the chart's default workspace, and twice into the included store, which copies the parts of an upload. */
export const defaultArtifactLimits: ArtifactLimits = artifactLimitsFor(4 * gibibyte);

/** Formats a number of bytes, e.g. `1 GiB`, `10 MiB` or `77 bytes`. */
export function showBytes(bytes: number): string {
  if (bytes >= gibibyte && bytes % gibibyte === 0) return `${bytes / gibibyte} GiB`;
  if (bytes >= mebibyte && bytes % mebibyte === 0) return `${bytes / mebibyte} MiB`;
  return `${bytes} bytes`;
}
