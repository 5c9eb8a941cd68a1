/**
 * Notices when any process opens a file. A watch belongs to the file and not to its path, so it also covers links and
 * renames. Errors are not reported, because a file without a watch simply counts as opened.
 */
export interface OpenWatcher {
  /** How many files may be watched at a time. */
  readonly capacity: number;
  /**
   * Returns the ID of a watch for each file, or {@link noWatch}. A file that is still watched keeps its ID. The last
   * component of a path is not followed.
   */
  watch(paths: readonly string[]): Promise<number[]>;
  /** Returns the IDs of the files that nobody has opened or removed. */
  unopened(): ReadonlySet<number>;
  unwatch(ids: readonly number[]): Promise<void>;
}

export const noWatch = -1;
