import { artifactsGroup, downloadPath } from "#api/artifacts/download-api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { causeIn } from "#api/status/causes.ts";
import { statusError } from "#kube/http-status.ts";
import type { Client } from "#kube/resource.ts";
import { isTransient, type RawResponse, StatusError, TransportError } from "#kube/transport.ts";
import { type AwaitAgentDeps, awaitAgent, isNoAgent } from "#sdk/logs/await-agent.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { errorMessage } from "#util/error-message.ts";
import { type ArtifactEntry, addressOf, artifactsOfRun, artifactsOfWorkflowRun } from "./artifact-refs.ts";
import { Download, type DownloadFiles } from "./download.ts";

export type { ArtifactEntry } from "./artifact-refs.ts";
export { ArtifactDamagedError } from "./download.ts";

/** Artifacts of Runs and WorkflowRuns, read through the API server with the caller's own identity. */
export interface Artifacts {
  ofRun(run: Run): ArtifactEntry[];
  ofWorkflowRun(run: WorkflowRun): ArtifactEntry[];
  /**
   * Downloads an artifact to a file. The data is written to a hidden file in the same directory until its size and
   * digest are verified, so an interrupted download resumes and the file never appears incomplete.
   *
   * @throws ArtifactNotReadableError, ArtifactDamagedError, StatusError, TransportError
   */
  download(entry: ArtifactEntry, path: string, options?: DownloadOptions): Promise<void>;
}

export interface DownloadOptions {
  /** Whether to replace an existing file. By default, an existing file is an error. */
  readonly overwrite?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Called with the number of bytes received and the total size. */
  readonly onProgress?: ((bytes: number, total: number) => void) | undefined;
}

/**
 * The artifact cannot be read at the moment, or cannot be written to the requested file. The message explains what to
 * do.
 */
export class ArtifactNotReadableError extends Error {
  override readonly name = "ArtifactNotReadableError";
}

type ReaderDeps = Pick<ArtifactsDeps, "client" | "clock" | "onAwaitingAgent">;

export interface ArtifactsDeps extends Pick<AwaitAgentDeps, "onAwaitingAgent"> {
  readonly client: Client;
  readonly files: DownloadFiles;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * The maximum number of consecutive attempts that receive no data. It allows time for an agent that has just started.
 */
const maxEmptyAttempts = 8;

/** The initial and maximum delay between retries, in milliseconds. The delay doubles each time. */
const initialBackoffMs = 200;
const maxBackoffMs = 5000;

/** A download that receives nothing for this many milliseconds resumes on a new connection. */
const silenceMs = 120_000;

/** How the API server rejects a path of an API that it does not know. */
const unserved = /could not find the requested resource|^404 page not found/;

export function createArtifacts(deps: ArtifactsDeps): Artifacts {
  return {
    ofRun: artifactsOfRun,
    ofWorkflowRun: artifactsOfWorkflowRun,
    async download(entry, path, options = {}) {
      await rejectExisting(deps, path, options);
      const file = await deps.files.openPartial(path, entry.ref.digest.slice("sha256:".length, 20));
      let cleanup = () => file.close();
      try {
        const download = await Download.begin(entry.ref, file);
        do await receive(deps, entry, download, options);
        while (!(await download.verify()));
        await rejectExisting(deps, path, options);
        cleanup = () => file.finish(entry.ref);
      } catch (error) {
        // A later attempt cannot use corrupt data.
        if (error instanceof Error && error.name === "ArtifactDamagedError") cleanup = () => file.discard();
        throw error;
      } finally {
        await cleanup();
      }
    },
  };
}

/**
 * Returns the bytes of an artifact from the offset `start`. The caller must verify the size and digest.
 * @throws ArtifactNotReadableError, StatusError, TransportError
 */
export function readArtifact(
  deps: ReaderDeps,
  entry: ArtifactEntry,
  signal?: AbortSignal,
  start = 0,
): Promise<AsyncIterable<Uint8Array>> {
  return open(deps, entry, start, { signal });
}

async function rejectExisting({ files }: ArtifactsDeps, path: string, { overwrite }: DownloadOptions): Promise<void> {
  if (overwrite || !(await files.exists(path))) return;
  throw new ArtifactNotReadableError(`${path} already exists; choose another file, or overwrite it`);
}

/** Resumes until the download is complete or stops making progress. */
async function receive(
  deps: ArtifactsDeps,
  entry: ArtifactEntry,
  download: Download,
  { signal, onProgress }: DownloadOptions,
): Promise<void> {
  for (let emptyAttempts = 0; !download.complete; ) {
    const before = download.size;
    try {
      await download.receive((start) => open(deps, entry, start, { signal, onProgress }));
      if (!download.complete) throw new TransportError("the connection closed before the download was complete");
    } catch (error) {
      signal?.throwIfAborted();
      emptyAttempts = download.size > before ? 0 : emptyAttempts + 1;
      if (!isTransient(error) || emptyAttempts >= maxEmptyAttempts) throw error;

      const retryAfterMs = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
      const backoffMs = Math.max(
        retryAfterMs,
        backoff(Math.max(1, emptyAttempts), initialBackoffMs, maxBackoffMs, deps.random),
      );
      await sleep(deps.clock, backoffMs, signal);
      signal?.throwIfAborted();
    }
  }
}

/** Streams the bytes from the offset `start`. If the store has no agent, it waits until one has started. */
async function open(
  deps: ReaderDeps,
  entry: ArtifactEntry,
  start: number,
  { signal, onProgress }: DownloadOptions,
): Promise<AsyncIterable<Uint8Array>> {
  try {
    const { body } = await awaitAgent(deps, () => request(deps, entry, start, signal), signal);
    return counted(body, start, entry.ref.sizeBytes, onProgress);
  } catch (error) {
    signal?.throwIfAborted();
    const isUnreadable =
      error instanceof StatusError && (isNoAgent(error) || causeIn(error.status.details, "ArtifactNotReadable"));
    throw isUnreadable ? new ArtifactNotReadableError(error.message, { cause: error }) : error;
  }
}

/** Sends one request of the Artifact API. @throws StatusError, TransportError */
async function request(
  { client: { transport }, clock }: ReaderDeps,
  entry: ArtifactEntry,
  start: number,
  signal: AbortSignal | undefined,
): Promise<RawResponse> {
  const path = downloadPath(addressOf(entry));
  // A Retry can replace an artifact while it is being downloaded.
  const headers = { "if-match": `"${entry.ref.digest}"`, ...(start > 0 && { range: `bytes=${start}-` }) };
  for (let renew = false; ; renew = true) {
    const response = await transport.exchange?.({ method: "GET", path, headers, signal, silenceMs, renew });
    if (response === undefined) throw new TypeError("this transport does not support downloads");

    const { statusCode: code, headers: received, body } = response;
    if (code === (start > 0 ? 206 : 200)) return response;
    // The body would be the whole artifact.
    if (code === 200)
      throw new ArtifactNotReadableError(
        `cannot resume the download of ${entry.name}, because a proxy has removed the Range header`,
      );

    const text = await body.text().catch(() => "");
    if (code === 401 && !renew) continue;
    if (code === 404 && unserved.test(text)) {
      throw new ArtifactNotReadableError(
        `the cluster does not serve the API ${artifactsGroup}; upgrade the Helm release, with runExtensionAPI.enabled=true`,
      );
    }

    throw statusError(`artifact ${entry.name}`, code, text, received["retry-after"]?.toString(), clock.now());
  }
}

async function* counted(
  body: AsyncIterable<Uint8Array>,
  start: number,
  total: number,
  onProgress: DownloadOptions["onProgress"],
): AsyncGenerator<Uint8Array> {
  let bytes = start;
  try {
    for await (const chunk of body) {
      yield chunk;
      bytes += chunk.length;
      onProgress?.(bytes, total);
    }
  } catch (error) {
    throw new TransportError(`the connection broke: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}
