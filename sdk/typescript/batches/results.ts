/** Reads the results of a Batch page by page, so that the client holds only one page at a time. */
import { isBatchDone } from "#api/batches.ts";
import type { ResultsPage, ResultsQuery } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches } from "#api/resources.ts";
import { resultsPath } from "#api/results-api.ts";
import { watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import { requestFromStore, withRetries } from "#sdk/source/upload.ts";

/** Options for reading the results of a Batch. */
export interface ResultOptions {
  /** Whether to yield the results in the order of the items. If false, results arrive as they finish. Default: true. */
  readonly ordered?: boolean | undefined;
  /** Selects items by their indexes, as one number or as ranges such as `0-4,7`. */
  readonly indexes?: number | string | undefined;
  /** Whether to yield only the items that failed. */
  readonly failed?: boolean | undefined;
  /** Whether to wait for more results until the Batch ends. Default: true. */
  readonly follow?: boolean | undefined;
  /** Aborting this signal stops reading. The Batch continues. */
  readonly signal?: AbortSignal | undefined;
}

/** Reads one page. It retries while the cluster is unavailable. */
export function readPage(
  { metadata, spec }: Batch,
  query: ResultsQuery,
  context: Omit<ClientContext, "random">,
  signal?: AbortSignal,
): Promise<ResultsPage> {
  const request = { method: "GET", path: resultsPath(context.namespace, metadata.name), query } as const;
  const read = () => requestFromStore<ResultsPage>(context, spec.runtime, request, signal);
  return withRetries<undefined, ResultsPage>(context.clock, read, true)(undefined, signal);
}

/**
 * Asks for the first page before it exists, so that the server can connect to an agent while the first items run. If this fails,
 * reading the page again reports any lasting error.
 */
function readEarlyPage(
  { metadata }: Batch,
  query: ResultsQuery,
  { client, namespace }: ClientContext,
  signal: AbortSignal | undefined,
): Promise<ResultsPage | undefined> {
  const request = {
    method: "GET",
    path: resultsPath(namespace, metadata.name),
    query: { ...query, wait: "true" },
  } as const;
  return client.transport.request<ResultsPage>({ ...request, ...(signal && { signal }) }).catch(() => undefined);
}

/**
 * Yields the results of a Batch as JSON, in pages.
 *
 * @param context a context without retries
 * @param onChange called whenever the Batch changes, and with its final state before the iteration ends
 */
export async function* resultPages(
  batch: Batch,
  { ordered = true, indexes, failed, follow = true, signal }: ResultOptions,
  context: ClientContext,
  onChange?: (batch: Batch) => void,
): AsyncGenerator<Iterable<string>> {
  let query: ResultsQuery = {
    order: ordered ? "index" : "finished",
    ...(indexes !== undefined && { indexes: String(indexes) }),
    ...(failed && { failed: "true" }),
  };
  await using watch = follow ? new BatchWatch(batch, context, signal, onChange) : undefined;
  const early = follow && segmentsOf(batch) === "" ? await readEarlyPage(batch, query, context, signal) : undefined;
  if (early?.results) {
    yield linesIn(early.results);
    query = { ...query, cursor: early.cursor };
  }
  if (early?.done) return void (await watch?.until(isBatchDone));
  for (let segments = ""; ; ) {
    const current = await watch?.until((next) => isBatchDone(next) || segmentsOf(next) !== segments);
    segments = segmentsOf(current ?? batch);
    for (let hasMore = true; hasMore; ) {
      const { results, cursor, more, done } = await readPage(batch, query, context, signal);
      if (results !== "") yield linesIn(results);
      if (done) return void (await watch?.until(isBatchDone));
      [query, hasMore] = [{ ...query, cursor }, more];
    }
    if (watch === undefined) return;
  }
}

/** An array of all lines would outlive the young generation, and stay in memory until a full garbage collection. */
function* linesIn(page: string): Generator<string> {
  for (let start = 0, end = page.indexOf("\n"); end >= 0; start = end + 1, end = page.indexOf("\n", start)) {
    yield page.slice(start, end);
  }
}

/** Reports each change of a Batch until it ends, without reading its results. */
export async function watchBatch(
  batch: Batch,
  { signal }: Pick<ResultOptions, "signal">,
  context: ClientContext,
  onChange: (batch: Batch) => void,
): Promise<void> {
  await watchObject(batches, batch.metadata, { onChange, until: isBatchDone, ...(signal && { signal }) }, context);
}

const segmentsOf = ({ status }: Batch): string => status?.ledger?.segments ?? "";

/** Keeps the latest state of a Batch while the caller is busy with a page. */
class BatchWatch implements AsyncDisposable {
  readonly #stop = new AbortController();
  readonly #ended: Promise<void>;
  #latest: Batch;
  #failure: { readonly error: unknown } | undefined;
  #wake = () => {};

  constructor(
    batch: Batch,
    context: ClientContext,
    signal: AbortSignal | undefined,
    onChange?: (batch: Batch) => void,
  ) {
    this.#latest = batch;
    const options = {
      until: () => false,
      signal: AbortSignal.any([this.#stop.signal, ...(signal ? [signal] : [])]),
      onChange: (next: Batch) => {
        this.#latest = next;
        onChange?.(next);
        this.#wake();
      },
    };
    this.#ended = watchObject(batches, batch.metadata, options, context)
      .then(() => options.signal.reason)
      .catch((error: unknown) => error)
      .then((error) => {
        this.#failure = { error };
        this.#wake();
      });
  }

  /** @throws the signal's reason; DeletedError; StatusError */
  async until(holds: (batch: Batch) => boolean): Promise<Batch> {
    while (!holds(this.#latest)) {
      if (this.#failure !== undefined) throw this.#failure.error;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return this.#latest;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    return this.#ended;
  }
}
