import type { LogItem } from "#api/log-api.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ObjectRef, ResourceType } from "#kube/resource.ts";
import { watchObject } from "#kube/watch-object.ts";
import { type ArtifactEntry, ArtifactNotReadableError, createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import type { ClientContext } from "#sdk/context.ts";

/** An object of the cluster with the status that it has got. */
export type Ended<T extends { status?: unknown }> = T & { readonly status: NonNullable<T["status"]> };

export interface WaitOptions<T> {
  /** Ends the waiting, not what is waited for. */
  readonly signal?: AbortSignal | undefined;
  /** Called with the object as it is, and after each change. */
  readonly onChange?: ((object: T) => void) | undefined;
}

export interface LogOptions {
  /** Goes on until the end; default true. Otherwise what is there now. */
  readonly follow?: boolean | undefined;
  /** Ends the reading, not what is read about. */
  readonly signal?: AbortSignal | undefined;
}

/** A line of output. */
export interface OutputItem extends LogItem {
  /** In the log of a WorkflowRun: the job and the step, and before them the jobs that lead to it. */
  readonly step?: readonly string[];
}

export interface DownloadArtifactOptions {
  /** File to write; default: the name of the artifact, in the working directory. */
  readonly to?: string | undefined;
  /** Replaces a file that is there; default: it is an error. */
  readonly overwrite?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Something that is executed in the cluster. */
export interface Handle<T extends KubeObject & { status?: unknown }> {
  readonly name: string;
  readonly namespace: string;
  /** The object as it is now. @throws StatusError 404 when there is none */
  get(): Promise<T>;
  /**
   * Waits for the end, whatever it is: the phase tells. It goes on over broken connections and servers that restart.
   *
   * @throws DeletedError when it is deleted; the reason of the signal when that is aborted
   */
  wait(options?: WaitOptions<T>): Promise<Ended<T>>;
  /** The output from its beginning. @throws StatusError when there is no (more) log, and why */
  logs(options?: LogOptions): AsyncIterable<OutputItem>;
  /** Asks it to end, and does not wait for that. What has ended stays as it is. */
  cancel(message?: string): Promise<void>;
  /** What it has stored so far. */
  artifacts(): Promise<readonly ArtifactEntry[]>;
  /**
   * Downloads an artifact; the file is there whole, with the right digest, or not at all.
   *
   * @param name of the artifact, or `JOB/NAME`
   * @returns the path of the file
   * @throws ArtifactNotReadableError, ArtifactDamagedError, StatusError, TransportError
   */
  download(name: string, options?: DownloadArtifactOptions): Promise<string>;
}

/** What is special about a kind. */
export interface Executed<T extends KubeObject> {
  readonly resource: ResourceType<T>;
  hasEnded(object: T): boolean;
  logs(name: string, place: ClientContext, options: LogOptions): AsyncIterable<OutputItem>;
  cancel(name: string, message: string | undefined, place: ClientContext): Promise<unknown>;
  artifacts(object: T): readonly ArtifactEntry[];
}

/**
 * A handle of an object that is there.
 *
 * @param signal cancels it when it is aborted; {@link Handle.wait} throws when that fails
 */
export function createHandle<T extends KubeObject & { status?: unknown }>(
  kind: Executed<T>,
  name: string,
  place: ClientContext,
  signal?: AbortSignal,
): Handle<T> {
  const { client, namespace } = place;
  const ref: ObjectRef = { name, namespace };
  const get = () => client.of(kind.resource).get(ref);
  const cancel = async (message?: string) => void (await kind.cancel(name, message, place));
  const cancelling = signal && cancelOn(signal, () => cancel("aborted by its creator"));
  const artifacts = async () => kind.artifacts(await get());
  return {
    name,
    namespace,
    get,
    cancel,
    artifacts,
    async wait({ signal, onChange } = {}) {
      const options = { until: kind.hasEnded, ...(signal && { signal }), ...(onChange && { onChange }) };
      const ended = watchObject(kind.resource, ref, options, place);
      const object = await (cancelling === undefined ? ended : Promise.race([ended, cancelling.failed]));
      if (object === undefined) throw signal?.reason;
      cancelling?.release();
      return object as Ended<T>;
    },
    logs: (options = {}) => kind.logs(name, place, options),
    async download(artifact, { to, overwrite = false, signal } = {}) {
      const entry = pick(await artifacts(), artifact, name);
      const isPacked = entry.ref.type === "Directory" && !/\.t(ar\.)?gz$/.test(entry.name);
      const path = to ?? `${entry.name}${isPacked ? ".tar.gz" : ""}`;
      await createArtifacts({ ...place, files: systemDownloadFiles }).download(entry, path, { overwrite, signal });
      return path;
    },
  };
}

/** What happens when the creator's signal is aborted. */
interface Cancelling {
  /** Rejects when cancelling fails; never resolves. */
  readonly failed: Promise<never>;
  /** Forgets the signal, which may live much longer. */
  release(): void;
}

/** Cancels once the signal is aborted. */
function cancelOn(signal: AbortSignal, cancel: () => Promise<void>): Cancelling {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  const abort = () => void cancel().catch(reject);
  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort, { once: true });
  // Told to those who wait; nobody has to.
  failed.catch(() => {});
  return { failed, release: () => signal.removeEventListener("abort", abort) };
}

function pick(entries: readonly ArtifactEntry[], name: string, holder: string): ArtifactEntry {
  const names = entries.map((entry) => (entry.job === undefined ? entry.name : `${entry.job}/${entry.name}`));
  const found = entries.filter((entry, index) => entry.name === name || names[index] === name);
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const there = names.length === 0 ? "none at all" : names.join(", ");
  throw new ArtifactNotReadableError(
    `${holder} has ${found.length === 0 ? "no artifact" : "several artifacts"} ${name}; it has ${there}`,
  );
}
