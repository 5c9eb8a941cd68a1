import type { FileEvent, FolderResult, SessionFile } from "#api/sessions/files.ts";

/** Options for {@link SessionFiles.watch}. */
export interface WatchOptions {
  /** Set this to true to watch subdirectories too. */
  readonly recursive?: boolean | undefined;
  /** Names of files and directories to ignore at any depth, such as `node_modules`. */
  readonly exclude?: readonly string[] | undefined;
  /** Aborting this signal ends the watch with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The changes in a directory. Iterate over it to receive them, and close it when you are done. */
export interface DirectoryWatch extends AsyncIterable<FileEvent>, AsyncDisposable {
  /** Stops watching. A loop over the watch then ends. */
  close(): void;
}

/** Options for {@link SessionFiles.uploadFolder} and {@link SessionFiles.downloadFolder}. */
export interface FolderOptions {
  /** The copy stops with a `RangeError` if the files have more bytes than this. Default: 10 GiB. */
  readonly maxBytes?: number | undefined;
  /** Aborting this signal stops the copy. Files that were already copied are not removed. */
  readonly signal?: AbortSignal | undefined;
}

/** The methods of a session that inspect files and copy folders. */
export interface SessionFiles {
  /**
   * Describes a file or directory. For a symbolic link, it describes the link itself unless you set `followLinks`.
   *
   * @throws OperationFailedError with the reason `NotFound` if the path does not exist
   */
  stat(path: string, options?: { readonly followLinks?: boolean | undefined }): Promise<SessionFile>;
  /** Returns whether a file or directory exists. A symbolic link exists if its target does. */
  exists(path: string): Promise<boolean>;
  /**
   * Watches a directory. Resolves when the watch is ready, so that it reports the changes that you make afterwards.
   * Quick changes are merged, so a watch can miss a short-lived file. A rename is reported as `Removed` and `Created`.
   * Links are not followed.
   */
  watch(path?: string, options?: WatchOptions): Promise<DirectoryWatch>;
  /**
   * Copies the contents of a folder on this machine into a directory of the session. It skips `.git`, links that
   * leave the folder, and the untracked files that Git ignores or that may contain secrets, such as `.env`.
   *
   * @throws OperationFailedError with the reason `FileFailed` after the copy, if some entries could not be copied
   */
  uploadFolder(localPath: string, path?: string, options?: FolderOptions): Promise<FolderResult>;
  /**
   * Copies the contents of a directory of the session into a folder on this machine. Links are skipped, and nothing is
   * written outside the folder.
   *
   * @throws OperationFailedError with the reason `FileFailed` after the copy, if some entries could not be copied
   */
  downloadFolder(path: string, localPath: string, options?: FolderOptions): Promise<FolderResult>;
}
