import type { LogItem } from "#api/logs/api.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ObjectRef, ResourceType } from "#kube/resource.ts";
import { watchObject } from "#kube/watch-object.ts";
import { type ArtifactEntry, ArtifactNotReadableError, createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import type { ClientContext } from "#sdk/context.ts";
import { logOptionNames } from "#sdk/logs/log-lines.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";

/** A finished Run or WorkflowRun, whose `status` is always set. */
export type Ended<T extends { status?: unknown }> = T & { readonly status: NonNullable<T["status"]> };

/** Options for {@link Handle.wait}. */
export interface WaitOptions<T> {
  /** Aborting this signal stops waiting. It does not cancel the Run or WorkflowRun. */
  readonly signal?: AbortSignal | undefined;
  /** Called with the current object, and again after each change. */
  readonly onChange?: ((object: T) => void) | undefined;
}

/** Options for {@link Handle.logs}. */
export interface LogOptions {
  /** Whether to follow the log until it ends. If false, only the existing lines are returned. Default: true. */
  readonly follow?: boolean | undefined;
  /** Aborting this signal stops reading the log. It does not cancel the Run or WorkflowRun. */
  readonly signal?: AbortSignal | undefined;
}

/** A line of output. */
export interface OutputItem extends LogItem {
  /** In the log of a WorkflowRun, the path of the step: any enclosing jobs, then the job, then the step. */
  readonly step?: readonly string[];
}

/** Options for {@link Handle.download}. */
export interface DownloadArtifactOptions {
  /** The file to write. Default: the name of the artifact, in the working directory. */
  readonly to?: string | undefined;
  /** Whether to replace an existing file. By default, an existing file is an error. */
  readonly overwrite?: boolean | undefined;
  /** Aborting this signal stops the download. */
  readonly signal?: AbortSignal | undefined;
}

/** A reference to a Run or WorkflowRun, which you use to wait for it, cancel it, and read its logs and artifacts. */
export interface Handle<T extends KubeObject & { status?: unknown }> {
  /** The name of the object. */
  readonly name: string;
  /** The namespace of the object. */
  readonly namespace: string;
  /**
   * Returns the current object.
   *
   * @throws StatusError with code 404 if the object does not exist
   */
  get(): Promise<T>;
  /**
   * Waits for the object to finish. A failure does not throw, so check `status.phase`. Waiting resumes automatically
   * after a broken connection or a server restart. If `signal` is aborted, this method throws the signal's reason.
   *
   * @throws DeletedError if the object is deleted
   */
  wait(options?: WaitOptions<T>): Promise<Ended<T>>;
  /**
   * Yields the log from its first line.
   *
   * @throws StatusError if the log is not available
   */
  logs(options?: LogOptions): AsyncIterable<OutputItem>;
  /** Requests cancellation, without waiting for the object to stop. This has no effect on a finished object. */
  cancel(message?: string): Promise<void>;
  /** Lists the artifacts that have been stored so far. */
  artifacts(): Promise<readonly ArtifactEntry[]>;
  /**
   * Downloads an artifact. The file appears only after the download is complete and its digest has been verified.
   *
   * @param name the name of the artifact, or `JOB/NAME`
   * @returns the path of the file
   * @throws ArtifactNotReadableError, ArtifactDamagedError, StatusError, TransportError
   */
  download(name: string, options?: DownloadArtifactOptions): Promise<string>;
}

/** The operations of a handle that differ between kinds. */
export interface ExecutionKind<T extends KubeObject> {
  readonly resource: ResourceType<T>;
  hasEnded(object: T): boolean;
  logs(name: string, context: ClientContext, options: LogOptions): AsyncIterable<OutputItem>;
  cancel(name: string, message: string | undefined, context: ClientContext): Promise<unknown>;
  artifacts(object: T): readonly ArtifactEntry[];
}

/**
 * Creates a handle for an existing object.
 *
 * @param signal cancels the object when aborted; {@link Handle.wait} throws if the cancellation fails
 */
export function createHandle<T extends KubeObject & { status?: unknown }>(
  kind: ExecutionKind<T>,
  name: string,
  context: ClientContext,
  signal?: AbortSignal,
): Handle<T> {
  const { client, namespace } = context;
  const ref: ObjectRef = { name, namespace };
  const get = () => client.of(kind.resource).get(ref);
  const cancel = async (message?: string) => void (await kind.cancel(name, message, context));
  const cancellation = signal && cancelOn(signal, () => cancel("aborted by its creator"));
  const artifacts = async () => kind.artifacts(await get());
  return {
    name,
    namespace,
    get,
    cancel,
    artifacts,
    async wait(options = {}) {
      rejectUnknownOptions(options, ["signal", "onChange"]);
      const { signal, onChange } = options;
      const watch = { until: kind.hasEnded, ...(signal && { signal }), ...(onChange && { onChange }) };
      const ended = watchObject(kind.resource, ref, watch, context);
      const object = await (cancellation === undefined ? ended : Promise.race([ended, cancellation.failed]));
      if (object === undefined) throw signal?.reason;

      cancellation?.release();
      return object as Ended<T>;
    },
    logs(options = {}) {
      rejectUnknownOptions(options, logOptionNames);
      return kind.logs(name, context, options);
    },
    async download(artifact, options = {}) {
      rejectUnknownOptions(options, ["to", "overwrite", "signal"]);
      const { to, overwrite = false, signal } = options;
      const entry = pick(await artifacts(), artifact, name);
      const isPacked = entry.ref.type === "Directory" && !/\.t(ar\.)?gz$/.test(entry.name);
      const path = to ?? `${entry.name}${isPacked ? ".tar.gz" : ""}`;
      await createArtifacts({ ...context, files: systemDownloadFiles }).download(entry, path, { overwrite, signal });
      return path;
    },
  };
}

/** What happens when the creator's signal is aborted. */
interface Cancellation {
  /** Rejects when cancelling fails; never resolves. */
  readonly failed: Promise<never>;
  /** Stops listening to the signal, which may outlive the handle. */
  release(): void;
}

/** Cancels once the signal is aborted. */
function cancelOn(signal: AbortSignal, cancel: () => Promise<void>): Cancellation {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  const abort = () => void cancel().catch(reject);
  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort, { once: true });

  // Only callers of wait() see this error, and there may be none.
  failed.catch(() => {});
  return { failed, release: () => signal.removeEventListener("abort", abort) };
}

function pick(entries: readonly ArtifactEntry[], name: string, holder: string): ArtifactEntry {
  const names = entries.map((entry) => (entry.job === undefined ? entry.name : `${entry.job}/${entry.name}`));
  const found = entries.filter((entry, index) => entry.name === name || names[index] === name);
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;

  const available = names.length === 0 ? "none" : names.join(", ");
  throw new ArtifactNotReadableError(
    `${holder} has ${found.length === 0 ? "no artifact" : "several artifacts"} named "${name}"; available artifacts: ${available}`,
  );
}
