/** Reads the results of a Batch page by page, so that the client holds only one page at a time. */
import { isBatchDone } from "#api/batches/children.ts";
import { resultsPath } from "#api/batches/results-api.ts";
import type { ResultsQuery } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches } from "#api/resources.ts";
import { watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import { requestFromStore, withRetries } from "#sdk/source/upload.ts";
import { type ParsedPage, pageParser } from "./page-parser.ts";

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
  /**
   * The local directory for the files that the items create or change. Each file is saved before its result is yielded,
   * and replaces an existing file. The files of a failed item are saved in `.kruntimes/failed-item-INDEX` there. The Batch needs `keepFiles`, which `map` sets.
   */
  readonly outputDir?: string | undefined;
  /** Aborting this signal stops reading. The Batch continues. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Yields the results of a Batch as JSON, in pages. A page is valid only until you ask for the next one.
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
  const { client, clock, namespace } = context;
  const path = resultsPath(namespace, batch.metadata.name);
  const request = { method: "GET", path, parse: pageParser(), ...(signal && { signal }) } as const;
  const read = withRetries<ResultsQuery, ParsedPage>(
    clock,
    (query) => requestFromStore(context.client, { ...request, query }),
    true,
  );
  // Asking for the first page before it exists lets the server connect to an agent while the first items run. If this
  // fails, reading the page again reports any lasting error.
  const readEarly = () =>
    client.transport.request<ParsedPage>({ ...request, query: { ...query, wait: "true" } }).catch(() => undefined);

  await using watch = follow ? new BatchWatch(batch, context, signal, onChange) : undefined;
  const early = follow && segmentsOf(batch) === "" ? await readEarly() : undefined;
  if (early?.lines) {
    yield early.lines;
    query = { ...query, cursor: early.cursor };
  }

  if (early?.done) return void (await watch?.until(isBatchDone));

  for (let segments = ""; ; ) {
    const current = await watch?.until((next) => isBatchDone(next) || segmentsOf(next) !== segments);
    segments = segmentsOf(current ?? batch);
    for (let hasMore = true; hasMore; ) {
      const { lines, cursor, more, done } = await read(query, signal);
      if (lines) yield lines;
      if (done) return void (await watch?.until(isBatchDone));

      query = { ...query, cursor };
      hasMore = more;
    }

    if (watch === undefined) return;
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
  async until(predicate: (batch: Batch) => boolean): Promise<Batch> {
    while (!predicate(this.#latest)) {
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
