/** Stores the results and the files of all items of a Batch as two ordinary artifacts. */

import { createHash } from "node:crypto";
import { ClaimedPaths } from "#api/batches/claimed-paths.ts";
import { maxArtifactPathBytes } from "#api/batches/limits.ts";
import type { ItemFile, ItemResult } from "#api/gateway/batches.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ChunkSpec } from "#api/kinds/chunk.ts";
import { blockBytes, tarHeader } from "#files/tar-header.ts";
import { contentTypeOf } from "#runtime/artifacts/content-type.ts";
import type { ArtifactLimits } from "#stores/artifact-limits.ts";
import { BlockReader } from "#stores/block-reader.ts";
import { indexName } from "#stores/combined-names.ts";
import { ArtifactInvalidError, type ArtifactStore, type OpenedArtifact } from "#stores/port.ts";
import { only } from "#stores/streams.ts";
import { Guard } from "#stores/tar-guard.ts";
import type { Clock } from "#system/ports.ts";
import { timestamp } from "#util/time.ts";
import { combinedTarget, filesTarget } from "./batch-results.ts";
import { FilesIndex } from "./files-index.ts";
import { PathBudget } from "./path-budget.ts";
import { readResults } from "./read-results.ts";

export interface CombineRequest extends Pick<ChunkSpec, "number" | "attempt">, NonNullable<ChunkSpec["combine"]> {
  readonly batchUid: string;
  readonly limits: ArtifactLimits;
  readonly clock: Clock;
}

/**
 * @throws ArtifactInvalidError if two items have written the same path, or a limit is exceeded; the errors of the store
 */
export async function combine(store: ArtifactStore, request: CombineRequest): Promise<ArtifactRef[]> {
  const { batchUid, number, limits, clock } = request;
  async function put(name: string, type: ArtifactRef["type"], bytes: AsyncIterable<Uint8Array>): Promise<ArtifactRef> {
    const target = combinedTarget(batchUid, number, name);
    const stored = await store.put(target, bytes, { maxBytes: limits.artifactBytes });
    const details = { contentType: contentTypeOf(name, type), createdAt: timestamp(clock.now()) };
    return { name, driver: store.driver, type, ...stored, ...details };
  }

  const index = new FilesIndex();
  const artifacts = [
    await put("results.jsonl", "File", pages(store, request)),
    await put("files", "Directory", index.compress(archive(store, request, index))),
  ];
  const encoded = index.encode();
  if (encoded)
    await store.put(combinedTarget(batchUid, number, indexName), only(encoded), { maxBytes: encoded.length });
  return artifacts;
}

/** Yields the results in the order of the items. */
async function* pages(store: ArtifactStore, request: CombineRequest): AsyncGenerator<Buffer> {
  const { batchUid: uid, attempt, completions, failed, segments, number, clock } = request;
  const ledger = { pending: "", failed, segments, chunks: [], nextChunk: number };
  let cursor = "0.0";
  let more = true;
  while (more) {
    const page = await readResults(
      store,
      { uid, attempt, completions, hasEnded: true, ledger, query: { cursor } },
      clock,
    );
    yield Buffer.from(page.results);
    ({ cursor, more } = page);
  }
}

async function* archive(
  store: ArtifactStore,
  request: CombineRequest,
  filesIndex: FilesIndex,
): AsyncGenerator<Uint8Array> {
  const { tree } = request.limits;
  const paths = new ClaimedPaths();
  const guard = new Guard(tree);
  const budget = new PathBudget(maxArtifactPathBytes);
  await using reader = new KeptFileReader(store, request.batchUid);
  for await (const page of pages(store, request)) {
    for (const line of page.toString().split("\n").slice(0, -1)) {
      const { index, files = [] } = JSON.parse(line) as ItemResult;
      for (const file of files) {
        const { path, sizeBytes, digest, executable } = file;
        const claim = paths.claim(index, path, digest);
        if (claim.kind === "duplicate") {
          filesIndex.add(file);
          continue;
        }

        if (claim.kind === "taken") {
          throw new ArtifactInvalidError(
            `"${path}" of item ${index} conflicts with a file of item ${claim.index}; give the files of each item different names, for example with $KRUNTIME_INDEX`,
          );
        }

        // The archive has no entries for directories, so the guard does not count them.
        if (paths.size > tree.entries) {
          throw new ArtifactInvalidError(
            `the items have written more than ${tree.entries} files and directories; pack the files of each item into an archive`,
          );
        }

        budget.take(path);
        const entry = { path, type: "File", mode: executable ? 0o755 : 0o644 } as const;
        guard.admit({ ...entry, sizeBytes });
        yield tarHeader({ ...entry, size: sizeBytes, modifiedAt: request.clock.now() });
        filesIndex.add(file);
        yield* reader.read(file);
        yield Buffer.alloc((blockBytes - (sizeBytes % blockBytes)) % blockBytes);
      }
    }
  }

  yield Buffer.alloc(2 * blockBytes);
}

/** Reads files that follow each other in a segment with one request to the store. */
class KeptFileReader implements AsyncDisposable {
  readonly #store: ArtifactStore;
  readonly #batchUid: string;
  #open: { readonly opened: OpenedArtifact; readonly reader: BlockReader; next: string } | undefined;

  constructor(store: ArtifactStore, batchUid: string) {
    this.#store = store;
    this.#batchUid = batchUid;
  }

  async *read({ path, segment, offset, sizeBytes, digest }: ItemFile): AsyncGenerator<Uint8Array> {
    if (sizeBytes === 0) return;
    if (this.#open?.next !== `${segment}/${offset}`) {
      await this[Symbol.asyncDispose]();
      const opened = await this.#store.open(this.#store.locate(filesTarget(this.#batchUid, segment)));
      this.#open = { opened, reader: new BlockReader(opened.read(offset)), next: "" };
    }

    this.#open.next = `${segment}/${offset + sizeBytes}`;
    const hash = createHash("sha256");
    for (let left = sizeBytes; left > 0; ) {
      const bytes = await this.#open.reader.readUpTo(left);
      if (bytes === undefined) break;

      left -= bytes.length;
      hash.update(bytes);
      yield bytes;
    }

    if (`sha256:${hash.digest("hex")}` !== digest) throw new ArtifactInvalidError(`"${path}" is damaged in the store`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.reader.close();
    await open?.opened.close();
  }
}
