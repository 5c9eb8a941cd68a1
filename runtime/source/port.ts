/**
 * Fetches git sources. The agent chooses the destination and the time limit, and the adapter decides how to run git.
 */
export interface GitFetcher {
  /**
   * Fetches exactly one ref, without history, and checks it out into `directory`, which must exist and be empty.
   *
   * @throws SourceFailedError if the repository cannot be fetched as requested. Aborting rejects with the signal's
   * reason.
   */
  fetch(request: GitRequest, signal?: AbortSignal): Promise<GitResult>;
}

export interface GitRequest {
  /** `https://...`, `ssh://...` or `user@host:path`, without a password in it. */
  readonly url: string;
  /** Branch, tag or full commit id; the default branch when absent. */
  readonly ref?: string;
  /** Absolute path of the empty directory for the checkout. */
  readonly directory: string;
  readonly credentials?: GitCredentials;
}

export interface GitResult {
  /** Full id of the commit that was checked out. */
  readonly commit: string;
}

/**
 * The source cannot be prepared. The message explains why and what to do. The Run fails with the reason SourceFailed.
 */
export class SourceFailedError extends Error {
  override readonly name = "SourceFailedError";
}

/** Credentials for a repository, read from a Secret. */
export type GitCredentials =
  | {
      readonly transport: "https";
      /** Absent if the Secret has only `ca.crt`, for a public repository with a private CA. */
      readonly login?: { readonly username: string; readonly password: string };
      /** The CA certificates to trust instead of the default CAs. */
      readonly ca?: Uint8Array;
    }
  | { readonly transport: "ssh"; readonly key: Uint8Array; readonly knownHosts: Uint8Array };
