/** Finds the items of a chunk. */
import { maxItemBytes } from "#api/batch-limits.ts";
import { linesOf } from "#api/batches.ts";
import { has, type IndexSet, indexesOf, rangesOf, setOf } from "#api/index-set.ts";
import type { Items } from "#api/kinds/chunk.ts";
import type { UploadRef } from "#api/upload-api.ts";
import { ArtifactInvalidError, type ArtifactStore, type OpenedArtifact } from "#stores/port.ts";
import { uploadTarget } from "#stores/uploads.ts";

export interface Item {
  readonly index: number;
  /** The line of the list, or the index if there is no list. */
  readonly line: string;
  readonly isJson: boolean;
}

/** The position of every 256th line of an upload is remembered, so that a chunk reads only its part of the list. */
const blockLines = 256;
const maxRememberedLists = 32;
const blockOffsets = new Map<string, readonly number[]>();

/** Returns the items of a chunk whose list is inline, or that has no list. */
export function inlineItems(indexes: IndexSet, list: Items | undefined): Item[] {
  const lines = list && linesOf(list.inline ?? "");
  const isJson = list === undefined || list.format === "JSON";
  return Array.from(indexesOf(indexes), (index, at) => ({ index, line: lines?.[at] ?? String(index), isJson }));
}

/** @throws ArtifactInvalidError if the list is too short or a line is too long; the errors of the store */
export async function uploadedItems(
  store: ArtifactStore,
  upload: UploadRef,
  indexes: IndexSet,
  isJson: boolean,
): Promise<Item[]> {
  const opened = await store.open(store.locate(uploadTarget(store, upload.digest)));
  try {
    const offsets = blockOffsets.get(upload.digest) ?? (await findBlocks(opened));
    blockOffsets.set(upload.digest, offsets);
    const [oldest = ""] = blockOffsets.keys();
    if (blockOffsets.size > maxRememberedLists) blockOffsets.delete(oldest);
    const items: Item[] = [];
    const blocks = setOf(new Set(indexesOf(indexes).map((index) => Math.floor(index / blockLines))));
    for (const [first, end] of rangesOf(blocks)) {
      let index = first * blockLines;
      for await (const lines of readLines(opened.read(offsets[first] ?? opened.sizeBytes, offsets[end]))) {
        for (const line of lines) if (has(indexes, index++)) items.push({ index: index - 1, line, isJson });
      }
    }
    if (items.at(-1)?.index === (indexes.at(-1) ?? 0) - 1) return items;
    throw new ArtifactInvalidError("the list has fewer lines than completions specifies");
  } finally {
    await opened.close();
  }
}

async function findBlocks(opened: OpenedArtifact): Promise<number[]> {
  const offsets = [0];
  let [position, lineStart, lines] = [0, 0, 0];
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
