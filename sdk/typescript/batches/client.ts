/** The methods for Batches, which are the same with a kubeconfig and through the gateway. */

import { isFromArchive } from "#api/archive/api.ts";
import { isBatchDone } from "#api/batches/children.ts";
import { withOutputError } from "#api/batches/output-damage.ts";
import type { BatchInfo, ItemResult } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Unnamed } from "#api/meta.ts";
import { batches, runtimes } from "#api/resources.ts";
import { withArchive } from "#clients/archive-client.ts";
import { listAll } from "#kube/client.ts";
import { failure, isForbidden, StatusError } from "#kube/transport.ts";
import type { ClientDeps } from "#sdk/client-deps.ts";
import { createOnce, keyedName, type SubmitOptions, submitOptionNames } from "#sdk/cluster/create-once.ts";
import { type WaitForOptions, WaitTimeoutError, waitFor, waitOptionNames, withTimeout } from "#sdk/cluster/wait.ts";
import { type ListOptions, labelSelectorOf, oldestFirst, rejectUnknownOptions } from "#sdk/options.ts";
import { prepareSource } from "#sdk/source/source.ts";
import { emitWarning } from "#sdk/warning.ts";
import { decodeJson } from "#util/exact-json.ts";
import { BatchFilesError, BatchStoppedError, batchInfoOf, changeBatch, mapTtlSeconds, retryBatch } from "./batches.ts";
import { findFiles, uploadFiles } from "./input-files.ts";
import { itemFields, jsonList } from "./items.ts";
import { OutputFolder } from "./output-folder.ts";
import { type ResultOptions, resultPages } from "./results.ts";
import { type BatchWork, specOfWork } from "./work.ts";

/**
 * Items that are files on this machine. Each item runs in a separate directory that has its file, and receives the
 * file's path.
 */
export interface LocalFiles {
  /**
   * Files, directories, and patterns with `*`, `?` and `**`. Directories and patterns skip hidden files. The paths that
   * the items receive are relative to `baseDir`.
   */
  readonly files: string | readonly string[];
  /** The base directory of the files. Default: the deepest directory that contains everything that you specify. */
  readonly baseDir?: string | undefined;
}

type Items = Iterable<unknown> | number | LocalFiles;

const areFiles = (items: Items): items is LocalFiles =>
  typeof items === "object" && !(Symbol.iterator in items) && "files" in items;

/** Options for {@link BatchClient.map}. */
export interface MapOptions extends SubmitOptions, Pick<ResultOptions, "outputDir"> {
  /** Whether to yield the results in the order of the items. If false, results arrive as they finish. Default: true. */
  readonly ordered?: boolean | undefined;
  /** Aborting this signal cancels the Batch. The iteration then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Runs Batches, which apply one program to many items. A request that the cluster rejects throws a StatusError. */
export interface BatchClient {
  /**
   * Runs a program for each item, and yields one result for each. An item that fails does not throw: its result has an
   * `error`. If you stop iterating, the Batch is cancelled. It is deleted an hour after it ends, unless you set
   * `ttlSecondsAfterFinished`.
   *
   * @param items JSON values, local files, or a number to use the indexes from 0 up to that number
   * @throws BatchFilesError if an input file cannot be used, or after the last result if two items wrote different
   * files with one path
   * @throws BatchStoppedError after the last result, if some items did not run
   * @throws StatusError with code 404 if the Runtime does not exist, or with code 409 if it has no artifact store
   */
  map(
    items: Iterable<unknown> | number | LocalFiles,
    work: BatchWork,
    options?: MapOptions,
  ): AsyncGenerator<ItemResult>;
  /** Submits a Batch, and returns without waiting for it. */
  submitBatch(
    items: Iterable<unknown> | number | LocalFiles,
    work: BatchWork,
    options?: SubmitOptions,
  ): Promise<BatchInfo>;
  /** Returns the current state of a Batch. */
  getBatch(name: string): Promise<BatchInfo>;
  /** Lists the Batches in the namespace, oldest first. */
  listBatches(options?: ListOptions): Promise<BatchInfo[]>;
  /**
   * Waits for a Batch to end, successfully or not.
   *
   * @throws WaitTimeoutError after `timeoutSeconds`
   */
  waitForBatch(name: string, options?: WaitForOptions): Promise<BatchInfo>;
  /**
   * Yields the results of a Batch, and by default follows them until the Batch ends. Items that never ran are skipped.
   */
  batchResults(name: string, options?: ResultOptions): AsyncGenerator<ItemResult>;
  /** Stops handing out items. The chunks of items that are running finish first. */
  suspendBatch(name: string): Promise<BatchInfo>;
  /** Resumes a suspended Batch. */
  resumeBatch(name: string): Promise<BatchInfo>;
  /** Requests cancellation of a Batch, without waiting for it to stop. The recorded results are kept. */
  cancelBatch(name: string): Promise<BatchInfo>;
  /**
   * Runs the failed and unfinished items of a Batch again, without waiting for them.
   *
   * @throws StatusError with code 409 unless the Batch has failed or was cancelled
   */
  retryBatch(name: string): Promise<BatchInfo>;
  /** Deletes a Batch with its results. Running items are killed. */
  deleteBatch(name: string): Promise<void>;
}

const folderOf = ({ outputDir }: ResultOptions) => (outputDir === undefined ? undefined : new OutputFolder(outputDir));

export function batchClient({ context, once, route }: ClientDeps): BatchClient {
  const { client, namespace, clock, random } = context;
  const get = (name: string) => withArchive(client).of(batches).get({ name, namespace });

  async function submit(items: Items, work: BatchWork, options: MapOptions, needsResults = false) {
    if (areFiles(items)) rejectUnknownOptions(items, ["files", "baseDir"]);

    const { key = random.uuid(), signal, outputDir } = options;
    const list =
      typeof items === "number"
        ? items
        : areFiles(items)
          ? findFiles([items.files].flat(), outputDir, items.baseDir)
          : jsonList(items);
    const isFiles = typeof list === "object" && "paths" in list;
    const size = typeof list === "number" ? list : isFiles ? list.paths.length : list.bytes.length;
    if (needsResults && size === 0) return undefined;

    const warning =
      isFiles && size > 0
        ? await (await import("#sdk/source/private-files.ts")).privateFilesWarning(list.base, list)
        : undefined;
    if (warning !== undefined) emitWarning(warning);

    const program = await specOfWork(work, {
      read: async (path) => (await import("#sdk/functions/code-files.ts")).readCode(path),
      store: (folder, runtime) => prepareSource(folder, route.upload(runtime), { signal }),
    });
    await checkRuntime(program.runtime, needsResults);
    const send = route.upload(program.runtime);
    const fields = await (isFiles ? uploadFiles(list, send, signal) : itemFields(list, send, signal));
    const spec = { ...((isFiles || outputDir !== undefined) && { keepFiles: true }), ...program, ...fields };
    signal?.throwIfAborted();
    const annotations = { ...options.annotations, ...(isFiles && list.annotations) };
    const submission = { ...options, annotations, key, spec, defaultName: keyedName("batch", key) };
    const create = (batch: Unnamed<Batch>) => client.of(batches).create(batch, { fieldValidation: "Strict" });
    return (await createOnce(batches, submission, create, context)).object;
  }

  async function checkRuntime(name: string, needsResults: boolean): Promise<void> {
    const runtime = await client
      .of(runtimes)
      .get({ name, namespace })
      .catch((error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)));
    if (!needsResults || runtime === undefined || runtime.spec.artifactStore !== undefined) return;

    const message = `Runtime "${name}" has no artifact store, so it cannot keep results; set its spec.artifactStore, or use submitBatch`;
    throw new StatusError(failure(409, "Conflict", message));
  }

  async function* results(
    batch: Batch,
    options: ResultOptions,
    folder?: OutputFolder,
    onChange?: (batch: Batch) => void,
  ) {
    const pages = resultPages(batch, options, once, onChange);
    for await (const page of folder?.saving(pages, batch, once, options.signal) ?? pages) {
      for (const line of page) yield withOutputError(decodeJson(line) as ItemResult);
    }

    if (folder?.problem !== undefined) throw new BatchFilesError(folder.problem);
  }

  return {
    async *map(items, work, options = {}) {
      rejectUnknownOptions(options, [...submitOptionNames, "ordered", "outputDir", "signal"]);
      const folder = folderOf(options);
      const created = await submit(items, { ttlSecondsAfterFinished: mapTtlSeconds, ...work }, options, true);
      if (created === undefined) return;

      let latest = created;
      try {
        yield* results(created, options, folder, (batch) => {
          latest = batch;
        });
      } finally {
        // Another error, or the caller's own exit from the loop, is what matters.
        if (!isBatchDone(latest)) await changeBatch(latest.metadata.name, { cancel: true }, once).catch(() => {});
      }

      const info = batchInfoOf(latest);
      if (info.succeeded + info.failed < info.completions) throw new BatchStoppedError(info);
    },
    async submitBatch(items, work, options = {}) {
      rejectUnknownOptions(options, submitOptionNames);
      return batchInfoOf((await submit(items, work, options)) as Batch);
    },
    getBatch: async (name) => batchInfoOf(await get(name)),
    async listBatches(options = {}) {
      const { items } = await listAll(client.of(batches), { namespace, labelSelector: labelSelectorOf(options) });
      return oldestFirst(items).map(batchInfoOf);
    },
    async waitForBatch(name, options = {}) {
      rejectUnknownOptions(options, waitOptionNames);
      const wait = (signal: AbortSignal | undefined) => waitFor(batches, name, isBatchDone, signal, context);
      const finishedBatch = await withTimeout(options, clock, wait, async () => {
        const batch = await get(name);
        if (isBatchDone(batch)) return batch;
        throw new WaitTimeoutError(`Batch ${name} is still ${batch.status?.phase} after ${options.timeoutSeconds} s`);
      });
      return batchInfoOf(finishedBatch);
    },
    async *batchResults(name, options = {}) {
      rejectUnknownOptions(options, ["ordered", "indexes", "failed", "follow", "outputDir", "signal"]);
      const batch = await get(name);
      // The archive cannot be watched.
      yield* results(batch, isFromArchive(batch) ? { ...options, follow: false } : options, folderOf(options));
    },
    suspendBatch: async (name) => batchInfoOf(await changeBatch(name, { suspend: true }, context)),
    resumeBatch: async (name) => batchInfoOf(await changeBatch(name, { suspend: false }, context)),
    cancelBatch: async (name) => batchInfoOf(await changeBatch(name, { cancel: true }, context)),
    retryBatch: async (name) => batchInfoOf(await retryBatch(name, context)),
    deleteBatch: async (name) => void (await client.of(batches).delete({ name, namespace })),
  };
}
