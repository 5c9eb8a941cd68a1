import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import { readAll } from "#files/bytes.ts";
import { statusError } from "#kube/http-status.ts";
import type { Client } from "#kube/resource.ts";
import { isTransient, StatusError, TransportError } from "#kube/transport.ts";
import { backoff } from "#system/backoff.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { type ArtifactEntry, agentPath, artifactsOfRun, artifactsOfWorkflowRun } from "./artifact-refs.ts";
import { Download, type DownloadFiles } from "./download.ts";
import { getOver, type HttpAnswer } from "./http-over.ts";
import { forwardPort } from "./port-forward.ts";

export type { ArtifactEntry } from "./artifact-refs.ts";
export { ArtifactDamagedError } from "./download.ts";

/** Artifacts of Runs and WorkflowRuns, read through the API server with the caller's own identity. */
export interface Artifacts {
  ofRun(run: Run): ArtifactEntry[];
  ofWorkflowRun(run: WorkflowRun): ArtifactEntry[];
  /**
   * Downloads an artifact to a file. The data is written to a hidden file in the same directory until its size and digest are
   * verified, so an interrupted download resumes and the file never appears incomplete.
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
  readonly onProgress?: ((bytes: number, of: number) => void) | undefined;
}

/** The artifact cannot be read at the moment, or cannot be written to the requested file. The message explains what to do. */
export class ArtifactNotReadableError extends Error {
  override readonly name = "ArtifactNotReadableError";
}

export interface ArtifactsDeps {
  readonly client: Client;
  readonly files: DownloadFiles;
  readonly clock: Clock;
  readonly random: Random;
}

/** The maximum number of consecutive attempts that receive no data. It allows time for an agent that has just started. */
const maxEmptyAttempts = 8;

/** The initial and maximum delay between retries, in milliseconds. The delay doubles each time. */
const firstPauseMs = 200;
const longestPauseMs = 5000;

export function createArtifacts(deps: ArtifactsDeps): Artifacts {
  return {
    ofRun: artifactsOfRun,
    ofWorkflowRun: artifactsOfWorkflowRun,
    async download(entry, path, options = {}) {
      await refuseExisting(deps, path, options);
      const file = await deps.files.openPartial(path, entry.ref.digest.slice("sha256:".length, 20));
      let left = () => file.close();
      try {
        const download = await Download.begin(entry.ref, file);
        do await receive(deps, entry, download, options);
        while (!(await download.verify()));
        await refuseExisting(deps, path, options);
        left = () => file.finish(entry.ref);
      } catch (error) {
        // A later attempt cannot use corrupt data.
        if (error instanceof Error && error.name === "ArtifactDamagedError") left = () => file.discard();
        throw error;
      } finally {
        await left();
      }
    },
  };
}

/**
 * Returns the bytes of an artifact from a Pod that has access to its store. The caller must verify the size and digest.
 * @throws ArtifactNotReadableError, StatusError, TransportError
 */
export function readArtifact(
  deps: Pick<ArtifactsDeps, "client" | "clock">,
  entry: ArtifactEntry,
  signal?: AbortSignal,
  start = 0,
): Promise<AsyncIterable<Uint8Array>> {
  return open(deps, entry, start, 0, { signal });
}

async function refuseExisting({ files }: ArtifactsDeps, path: string, { overwrite }: DownloadOptions): Promise<void> {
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
      const asked = error instanceof StatusError ? (error.retryAfterMs ?? 0) : 0;
      const pauseMs = Math.max(asked, backoff(Math.max(1, emptyAttempts), firstPauseMs, longestPauseMs, deps.random));
      await sleep(deps.clock, pauseMs, signal);
      signal?.throwIfAborted();
    }
  }
}

/** Streams the bytes from offset `start`, from a Pod with access to the store. */
async function open(
  { client, clock }: Pick<ArtifactsDeps, "client" | "clock">,
  entry: ArtifactEntry,
  start: number,
  tries: number,
  { signal, onProgress }: DownloadOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const { ref, holder } = entry;
  const path = agentPath(entry);
  if (path === undefined)
    throw new ArtifactNotReadableError(`the reference to artifact ${ref.name} has no valid location`);
  const { readersOf } = await import("./artifact-pods.ts"); // imported lazily, because krt does not need the stores at startup
  const headers = { "if-match": `"${ref.digest}"`, ...(start > 0 && { range: `bytes=${start}-` }) };
  const { namespace } = holder;
  const request = async (skipSandboxed: boolean): Promise<{ readonly pod: string; readonly answer: HttpAnswer }> => {
    const readers = await readersOf({ client, clock }, namespace, ref, { signal, skipSandboxed });
    if ("problem" in readers) throw new ArtifactNotReadableError(readers.problem);
    const pod = readers.pods[tries % readers.pods.length] ?? "";
    try {
      const connection = await forwardPort(client.transport, { namespace, name: pod }, podPorts.artifacts, signal);
      return { pod, answer: await getOver(connection, path, headers, signal) };
    } catch (error) {
      // Only an attempt shows whether a RuntimeClass supports port forwarding.
      if (readers.mayBeSandboxed && error instanceof TransportError && !signal?.aborted) return request(true);
      throw error;
    }
  };
  const { pod, answer } = await request(false);
  if (answer.code !== (start > 0 ? 206 : 200)) {
    throw await refusal(`artifact ${ref.name} from Pod ${pod}`, answer, clock.now());
  }
  return counted(answer.body, start, ref.sizeBytes, onProgress);
}

async function* counted(
  body: AsyncIterable<Uint8Array>,
  start: number,
  of: number,
  onProgress: DownloadOptions["onProgress"],
): AsyncGenerator<Uint8Array> {
  let bytes = start;
  try {
    for await (const chunk of body) {
      yield chunk;
      bytes += chunk.length;
      onProgress?.(bytes, of);
    }
  } catch (error) {
    throw new TransportError(`the connection broke: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}

/** Converts an unsuccessful response to an error. */
async function refusal(what: string, { code, headers, body }: HttpAnswer, now: number): Promise<Error> {
  const retryAfter = headers["retry-after"];
  const text = (await readAll(body)).toString("utf8");
  return statusError(what, code, text, Array.isArray(retryAfter) ? retryAfter[0] : retryAfter, now);
}
