/**
 * Finds the files of a segment in the Batch's combined archive, so that the sweep can remove their first copy.
 *
 * The index is a fixed-width length, a header of that length, and one list of extents for each segment. Apart from the
 * length, all parts are JSON. A reader needs only the header and one list.
 */
import { promisify } from "node:util";
import { constants, inflateRaw } from "node:zlib";
import type { ItemFile } from "#api/gateway/batches.ts";
import { readAll } from "#files/bytes.ts";
import { chunkBytes, gzip } from "#runtime/artifacts/gzip.ts";
import { indexName } from "#stores/combined-names.ts";
import type { ArtifactStore, OpenedArtifact } from "#stores/port.ts";
import { combinedTarget } from "./batch-results.ts";

/** The offset of a file in its segment, its size, and its position in the uncompressed archive. */
type Extent = readonly [offset: number, sizeBytes: number, position: number];

interface Header {
  readonly version: 1;
  /** The offsets in the archive at which its compressed chunks begin, and at which the last chunk ends. */
  readonly chunks: readonly number[];
  /** The start and the end of each segment's list, counted from the end of the header. */
  readonly segments: Readonly<Record<number, readonly [number, number]>>;
}

const lengthDigits = 10;

/** The archive limits only the number of different paths, but any number of items can write the same file. */
const maxExtents = 200_000;

const inflate = promisify(inflateRaw);

/** Builds the index while the archive is written. */
export class FilesIndex {
  readonly #extents = new Map<number, Extent[]>();
  readonly #positions = new Map<string, number>();
  readonly #chunks: number[] = [];
  #count = 0;
  #position = 0;

  /** Compresses the archive. Nothing may buffer `tar`, because {@link add} uses the number of bytes that it has yielded. */
  async *compress(tar: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let offset = 0;
    for await (const part of gzip(this.#counted(tar))) {
      if (offset > 0) this.#chunks.push(offset);

      offset += part.length;
      yield part;
    }
  }

  async *#counted(tar: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const bytes of tar) {
      this.#position += bytes.length;
      yield bytes;
    }
  }

  /** Records a file whose content follows now, or is already in the archive. */
  add({ segment, offset, sizeBytes, digest }: ItemFile): void {
    if (sizeBytes === 0 || ++this.#count > maxExtents) return;

    const position = this.#positions.get(digest) ?? this.#position;
    this.#positions.set(digest, position);
    const extents = this.#extents.get(segment) ?? [];
    this.#extents.set(segment, extents);
    extents.push([offset, sizeBytes, position]);
  }

  /** Returns undefined if there are too many files, whose first copy then stays. */
  encode(): Buffer | undefined {
    if (this.#count > maxExtents) return undefined;

    const segments: Record<number, [number, number]> = {};
    let lists = "";
    for (const [segment, extents] of this.#extents) {
      const start = lists.length;
      lists += JSON.stringify(extents);
      segments[segment] = [start, lists.length];
    }

    const header = JSON.stringify({ version: 1, chunks: this.#chunks, segments } satisfies Header);
    return Buffer.from(String(header.length).padStart(lengthDigits, "0") + header + lists);
  }
}

export interface SegmentRange {
  readonly batchUid: string;
  /** The number of the chunk that has combined the files. */
  readonly chunk: number;
  readonly segment: number;
  readonly start: number;
  readonly end: number;
}

/** Reads a range of a segment's files from the archive. The result ends with the segment's last file. */
export async function readFromArchive(store: ArtifactStore, range: SegmentRange): Promise<Buffer> {
  const { batchUid, chunk, segment, start } = range;
  const withOpened = async <T>(name: string, use: (opened: OpenedArtifact) => Promise<T>): Promise<T> => {
    const opened = await store.open(store.locate(combinedTarget(batchUid, chunk, name)));
    return use(opened).finally(() => opened.close());
  };

  const { chunks, extents } = await withOpened(indexName, (index) => readIndex(index, segment));
  const segmentBytes = extents.reduce((last, [offset, sizeBytes]) => Math.max(last, offset + sizeBytes), 0);
  const end = Math.min(range.end, segmentBytes);
  const result = Buffer.alloc(Math.max(0, end - start));

  return withOpened("files", async (archive) => {
    let loaded = { number: -1, bytes: Buffer.alloc(0) };
    for (const [offset, sizeBytes, position] of extents.toSorted((a, b) => a[2] - b[2])) {
      const last = Math.min(offset + sizeBytes, end);
      for (let at = Math.max(offset, start); at < last; ) {
        const from = position + at - offset;
        const number = Math.floor(from / chunkBytes);
        if (loaded.number !== number) {
          const compressed = await readAll(archive.read(chunks[number], chunks[number + 1]));
          const options = { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength: chunkBytes };
          loaded = { number, bytes: await inflate(compressed, options) };
        }

        const copied = loaded.bytes.subarray(from % chunkBytes).copy(result, at - start, 0, last - at);
        if (copied === 0) throw new Error("the archive of the Batch's files is damaged");

        at += copied;
      }
    }

    return result;
  });
}

async function readIndex(
  index: OpenedArtifact,
  segment: number,
): Promise<{ readonly chunks: Header["chunks"]; readonly extents: readonly Extent[] }> {
  const text = async (start: number, end: number) => (await readAll(index.read(start, end))).toString();
  const headerEnd = lengthDigits + Number(await text(0, lengthDigits));
  const { chunks, segments } = JSON.parse(await text(lengthDigits, headerEnd)) as Header;
  const list = segments[segment];
  return { chunks, extents: list ? JSON.parse(await text(headerEnd + list[0], headerEnd + list[1])) : [] };
}
