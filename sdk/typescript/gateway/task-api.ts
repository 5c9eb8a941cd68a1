import { json } from "node:stream/consumers";
import { nameForKey, type Task } from "#api/gateway/api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { TransportError } from "#kube/transport.ts";
import { Download } from "#sdk/artifacts/download.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import type { SubmitOptions } from "#sdk/cluster/create-once.ts";
import type { Clock, Random } from "#system/ports.ts";
import type { Gateway, GatewayRequest } from "./gateway.ts";
import { shortRetryMs, withRetries } from "./retry.ts";

/** How long the gateway holds a poll. Envoy's default timeout is 15 seconds, and many load balancers use 30. */
const pollSeconds = 10;
/** A connection that is silent for this long counts as broken. */
const idleTimeoutMs = 45_000;

export interface TaskApiDeps {
  readonly gateway: Gateway;
  readonly namespace: string;
  readonly retryTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * The gateway's requests for tasks, sessions and Functions. Unlike function calls, all of them are safe to repeat, and
 * are retried.
 */
export class TaskApi {
  readonly #deps: TaskApiDeps;

  constructor(deps: TaskApiDeps) {
    this.#deps = deps;
  }

  /** A template tag for a path in the namespace. */
  readonly at = (parts: TemplateStringsArray, ...names: string[]): string =>
    `/v1/namespaces/${encodeURIComponent(this.#deps.namespace)}${String.raw(parts, ...names.map(encodeURIComponent))}`;

  request<T = Task>(request: GatewayRequest): Promise<T> {
    return this.#retry(() => this.#json<T>(request), request.signal);
  }

  /** Returns an object when the gateway's wait for it ends. */
  poll<T = Task>(path: string, signal: AbortSignal | undefined, isUrgent: boolean): Promise<T> {
    // A retry does not wait, so it also succeeds behind a proxy whose timeout is shorter than the poll.
    const pathAfter = (failures: number) => (failures === 0 ? `${path}?wait=${isUrgent ? 1 : pollSeconds}s` : path);
    return this.#retry((failures) => this.#json<T>({ method: "GET", path: pathAfter(failures), signal }), signal);
  }

  /**
   * Polls a task or a session until the condition holds or it has ended.
   *
   * @param isUrgent whether the next poll should be short, because the caller is waiting for a change that does not end
   * a poll
   */
  async until(
    path: string,
    predicate: (task: Task) => boolean,
    signal?: AbortSignal,
    isUrgent = () => false,
  ): Promise<Task> {
    for (;;) {
      const task = await this.poll(path, signal, isUrgent());
      if (task.done || predicate(task)) return task;
    }
  }

  /**
   * Creates a task or a session exactly once. If the signal interrupts the retries, it cancels what they may have
   * created.
   */
  async create(
    mode: "task" | "session",
    spec: RunSpec,
    options: SubmitOptions & { readonly signal?: AbortSignal | undefined },
  ): Promise<Task> {
    const { key = this.#deps.random.uuid(), signal, name, labels, annotations } = options;
    const hasMetadata = (name ?? labels ?? annotations) !== undefined;
    signal?.throwIfAborted();
    const request = {
      method: "POST",
      path: mode === "task" ? this.at`/tasks` : this.at`/sessions`,
      headers: { "idempotency-key": key, "content-type": "application/json" },
      body: Buffer.from(JSON.stringify({ ...spec, ...(hasMetadata && { metadata: { name, labels, annotations } }) })),
    } as const;
    try {
      return await this.#retry(() => this.#json(request), signal);
    } catch (error) {
      if (signal?.aborted && error === signal.reason) {
        // A name that the caller chose may belong to someone else's Run. Repeating the request succeeds only if it does
        // not.
        const taskName = name === undefined ? nameForKey(mode, key) : await this.#nameAfter(request);
        if (taskName !== undefined) await this.cancelQuietly(taskName);
      }

      throw error;
    }
  }

  /** Cancels a task or a session after another error, which is the one to report. */
  async cancelQuietly(name: string): Promise<void> {
    const cancel = () => this.#json({ method: "DELETE", path: this.at`/tasks/${name}` });
    await this.#retry(cancel, undefined, true).catch(() => {});
  }

  /** Downloads the artifact at a path of the gateway to a file, which appears only after it has been verified. */
  async download(
    path: string,
    ref: Task["artifacts"][number] & Pick<ArtifactRef, "executable" | "modifiedAt">,
    to: string,
  ): Promise<void> {
    const file = await systemDownloadFiles.openPartial(to, this.#deps.random.uuid());
    try {
      const download = await Download.begin(ref, file);
      while (!download.complete) await this.#retry(() => this.#receiveMore(download, path, ref.name));
      await download.verify();
      await file.finish(ref);
    } catch (error) {
      await file.discard();
      throw error;
    }
  }

  /** Succeeds if any bytes arrive, so that the time for retries does not limit the size of a download. */
  async #receiveMore(download: Download, path: string, name: string): Promise<void> {
    const before = download.size;
    try {
      await download.receive(async (start) => this.#bytes({ method: "GET", path }, start));
      if (!download.complete) throw new TransportError(`the download of artifact ${name} ended early`);
    } catch (error) {
      if (!(error instanceof TransportError) || download.size === before) throw error;
    }
  }

  #nameAfter(request: GatewayRequest): Promise<string | undefined> {
    return this.#retry(() => this.#json(request), undefined, true).then(
      ({ name }) => name,
      () => undefined,
    );
  }

  #retry<T>(attempt: (failures: number) => Promise<T>, signal?: AbortSignal, isCleanup = false): Promise<T> {
    const { gateway, retryTimeoutMs } = this.#deps;
    return withRetries(attempt, {
      ...this.#deps,
      timeoutMs: () => (gateway.hasConnected && !isCleanup ? retryTimeoutMs : Math.min(retryTimeoutMs, shortRetryMs)),
      signal: signal === undefined ? gateway.closed : AbortSignal.any([signal, gateway.closed]),
    });
  }

  #json<T = Task>(request: GatewayRequest): Promise<T> {
    return json(this.#bytes(request)) as Promise<T>;
  }

  async *#bytes(request: GatewayRequest, start = 0): AsyncGenerator<Uint8Array> {
    const { gateway } = this.#deps;
    const headers = { ...request.headers, ...(start > 0 && { range: `bytes=${start}-` }) };
    const { code, body } = await gateway.send({ ...request, headers, idleTimeoutMs });
    try {
      yield* code === 206 ? body : skip(body, start);
    } catch (error) {
      request.signal?.throwIfAborted();
      throw new TransportError(`the connection to the gateway at ${gateway.url} broke`, { cause: error });
    }
  }
}

/** A proxy can ignore the range, and send an artifact from its first byte. */
async function* skip(chunks: AsyncIterable<Uint8Array>, bytes: number): AsyncGenerator<Uint8Array> {
  let remaining = bytes;
  for await (const chunk of chunks) {
    if (chunk.length > remaining) yield chunk.subarray(remaining);

    remaining = Math.max(0, remaining - chunk.length);
  }
}
