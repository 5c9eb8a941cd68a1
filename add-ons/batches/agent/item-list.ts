/** Finds the items of a chunk. */

import type { UploadRef } from "#api/artifacts/upload-api.ts";
import { linesOf } from "#api/batches/children.ts";
import { maxItemBytes } from "#api/batches/limits.ts";
import type { Items } from "#api/kinds/chunk.ts";
import { ArtifactInvalidError, type ArtifactStore, type OpenedArtifact } from "#stores/port.ts";
import { locateUpload } from "#stores/uploads.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { has, type IndexSet, indexesOf, rangesOf, setOf, sizeOf } from "#util/index-set.ts";

export interface Item {
  readonly index: number;
  /** The line of the list, or the index if there is no list. */
  readonly line: string;
  readonly isJson: boolean;
}

/** A list of items. It creates an object for an item only on request, because a chunk can have tens of thousands. */
export class ItemList implements Iterable<Item> {
  readonly #indexes: Uint32Array;
  readonly #lines: readonly string[] | undefined;
  readonly #isJson: boolean;

  /** @param lines one line for each index. Without lines, the items are the indexes. */
  constructor(indexes: Uint32Array, lines: readonly string[] | undefined, isJson: boolean) {
    this.#indexes = indexes;
    this.#lines = lines;
    this.#isJson = isJson;
  }

  get length(): number {
    return this.#indexes.length;
  }

  at(position: number): Item | undefined {
    const index = this.#indexes[position];
    return index === undefined
      ? index
      : { index, line: this.#lines?.[position] ?? String(index), isJson: this.#isJson };
  }

  slice(start: number): ItemList {
    return new ItemList(this.#indexes.subarray(start), this.#lines?.slice(start), this.#isJson);
  }

  filter(keeps: (item: Item) => boolean): ItemList {
    const isKept = Uint8Array.from(this.#indexes, (_, position) => Number(keeps(this.at(position) as Item)));
    const atKept = (_: unknown, position: number) => isKept[position] === 1;
    return new ItemList(this.#indexes.filter(atKept), this.#lines?.filter(atKept), this.#isJson);
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (let position = 0; position < this.length; position++) yield this.at(position) as Item;
  }
}

/** The position of every 256th line of an upload is remembered, so that a chunk reads only its part of the list. */
const blockLines = 256;
const maxRememberedLists = 32;
const blockOffsets = new BoundedMap<string, readonly number[]>(maxRememberedLists);

/** Returns the items of a chunk whose list is inline, or that has no list. */
export function inlineItems(indexes: IndexSet, list: Items | undefined): ItemList {
  const lines = list && linesOf(list.inline ?? "");
  const isJson = list === undefined || list.format === "JSON";
  return new ItemList(Uint32Array.from(indexesOf(indexes)), lines, isJson);
}

/** @throws ArtifactInvalidError if the list is too short or a line is too long; the errors of the store */
export async function uploadedItems(
  store: ArtifactStore,
  upload: UploadRef,
  indexes: IndexSet,
  isJson: boolean,
): Promise<ItemList> {
  const opened = await store.open(await locateUpload(store, upload.digest));
  try {
    const offsets = blockOffsets.get(upload.digest) ?? (await findBlocks(opened));
    blockOffsets.set(upload.digest, offsets);
    const items: string[] = [];
    const blocks = setOf(new Set(indexesOf(indexes).map((index) => Math.floor(index / blockLines))));
    for (const [first, end] of rangesOf(blocks)) {
      let index = first * blockLines;
      for await (const lines of readLines(opened.read(offsets[first] ?? opened.sizeBytes, offsets[end]))) {
        for (const line of lines) if (has(indexes, index++)) items.push(line);
      }
    }

    if (items.length === sizeOf(indexes)) return new ItemList(Uint32Array.from(indexesOf(indexes)), items, isJson);
    throw new ArtifactInvalidError("the list has fewer lines than completions specifies");
  } finally {
    await opened.close();
  }
}

async function findBlocks(opened: OpenedArtifact): Promise<number[]> {
  const offsets = [0];
  let position = 0;
  let lineStart = 0;
  let lines = 0;
  const checkLength = (end: number) => {
    if (end - lineStart <= maxItemBytes) return;
    throw new ArtifactInvalidError(`line ${lines + 1} is longer than ${maxItemBytes} bytes`);
  };

  for await (const bytes of opened.read()) {
    for (let at = bytes.indexOf(0x0a); at >= 0; at = bytes.indexOf(0x0a, at + 1)) {
      checkLength(position + at);
      lineStart = position + at + 1;
      if (++lines % blockLines === 0) offsets.push(lineStart);
    }

    position += bytes.length;
  }

  checkLength(position);
  return offsets;
}

async function* readLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  let rest = "";
  for await (const bytes of source) {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    yield lines;
  }

  if (rest !== "") yield [rest];
}
