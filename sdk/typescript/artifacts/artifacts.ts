import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import { readAll } from "#files/bytes.ts";
import { statusError } from "#kube/http-status.ts";
import type { Client } from "#kube/resource.ts";
import { unlessSilent, withSilenceLimit } from "#kube/silence.ts";
import { isTransient, StatusError, TransportError } from "#kube/transport.ts";
import type { AwaitAgentDeps } from "#sdk/logs/await-agent.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { errorMessage } from "#util/error-message.ts";
import { type ArtifactEntry, agentPath, artifactsOfRun, artifactsOfWorkflowRun } from "./artifact-refs.ts";
import { Download, type DownloadFiles } from "./download.ts";
import { getOver, type HttpResponse } from "./http-over.ts";
import { forwardPort } from "./port-forward.ts";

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
 * Returns the bytes of an artifact from a Pod that has access to its store. The caller must verify the size and digest.
 * @throws ArtifactNotReadableError, StatusError, TransportError
 */
export function readArtifact(
  deps: ReaderDeps,
  entry: ArtifactEntry,
  signal?: AbortSignal,
  start = 0,
): Promise<AsyncIterable<Uint8Array>> {
  return open(deps, entry, start, 0, { signal });
}

async function rejectExisting({ files }: ArtifactsDeps, path: string, { overwrite }: DownloadOptions): Promise<void> {
  if (overwrite || !(await files.exists(path))) return;
  throw new ArtifactNotReadableError(`${path} already exists; choose another file, or overwrite it`);
}

/** Tries each Pod in turn until the download is complete or stops making progress. */
async function receive(
  deps: ArtifactsDeps,
  entry: ArtifactEntry,
  download: Download,
  { signal, onProgress }: DownloadOptions,
): Promise<void> {
  for (let tries = 0, emptyAttempts = 0; !download.complete; tries++) {
    const before = download.size;
    try {
      await download.receive((start) => open(deps, entry, start, tries, { signal, onProgress }));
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

/** Streams the bytes from offset `start`, from a Pod with access to the store. */
async function open(
  deps: ReaderDeps,
  entry: ArtifactEntry,
  start: number,
  tries: number,
  { signal, onProgress }: DownloadOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const { client, clock } = deps;
  const { ref, holder } = entry;
  const path = agentPath(entry);
  if (path === undefined)
    throw new ArtifactNotReadableError(`the reference to artifact ${ref.name} has no valid location`);

  // The import is lazy, because krt does not need the stores at startup.
  const { findReaders } = await import("./artifact-pods.ts");
  const headers = { "if-match": `"${ref.digest}"`, ...(start > 0 && { range: `bytes=${start}-` }) };
  const { namespace } = holder;
  const request = async (
    skipSandboxed: boolean,
  ): Promise<{ readonly pod: string; readonly response: HttpResponse }> => {
    const readers = await findReaders(deps, namespace, ref, { signal, skipSandboxed });
    if ("problem" in readers) throw new ArtifactNotReadableError(readers.problem);

    const pod = readers.pods[tries % readers.pods.length] ?? "";
    try {
      const connection = await forwardPort(client.transport, { namespace, name: pod }, podPorts.artifacts, signal);
      const limit = { clock, ms: silenceMs, what: `Pod ${pod}`, onSilence: () => void connection.destroy() };
      const response = await unlessSilent(getOver(connection, path, headers, signal), limit);
      return { pod, response: { ...response, body: withSilenceLimit(response.body, limit) } };
    } catch (error) {
      // Only an attempt shows whether a RuntimeClass supports port forwarding.
      if (readers.mayBeSandboxed && error instanceof TransportError && !signal?.aborted) return request(true);
      throw error;
    }
  };

  const { pod, response } = await request(false);
  if (response.code !== (start > 0 ? 206 : 200)) {
    throw await responseError(`artifact ${ref.name} from Pod ${pod}`, response, clock.now());
  }

  return counted(response.body, start, ref.sizeBytes, onProgress);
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

/** Converts an unsuccessful response to an error. */
async function responseError(subject: string, { code, headers, body }: HttpResponse, now: number): Promise<Error> {
  const retryAfter = headers["retry-after"];
  const text = (await readAll(body)).toString("utf8");
  return statusError(subject, code, text, Array.isArray(retryAfter) ? retryAfter[0] : retryAfter, now);
}
