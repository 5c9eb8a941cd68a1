/** Turns a list of items into the fields of a Batch's spec. */

import { maxUploadBytes } from "#api/artifacts/upload-api.ts";
import { maxInlineItemsBytes, maxItemBytes, maxItems } from "#api/batches/limits.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import { type SendUpload, upload } from "#sdk/source/upload.ts";
import { errorMessage } from "#util/error-message.ts";
import { encodeJson } from "#util/exact-json.ts";

/** Items, one on each line. Every line ends with a newline. */
export interface ItemList {
  readonly bytes: Buffer;
  readonly format: "Lines" | "JSON" | "Files";
}

export type ItemFields = Pick<BatchSpec, "items" | "completions">;

const tooMany = () => new RangeError(`there are more than ${maxItems} items; divide them among several Batches`);
const tooLarge = () =>
  new RangeError(`the items are larger than ${maxUploadBytes / 2 ** 20} MiB; pass file names or URLs instead`);

function lineOf(value: unknown, index: number): string {
  if (value === undefined) throw new TypeError(`item ${index} is not a JSON value; it is of type undefined`);

  try {
    return encodeJson(value);
  } catch (cause) {
    throw new TypeError(`item ${index} is not a JSON value: ${errorMessage(cause)}`, { cause });
  }
}

/** @throws TypeError if an item is not a JSON value; RangeError if the list exceeds a limit */
export function jsonList(values: Iterable<unknown>): ItemList {
  if (typeof values === "string") throw new TypeError("items must be a number or a list, not a string");

  const parts: Buffer[] = [];
  let text = "";
  let count = 0;
  let bytes = 0;
  for (const value of values) {
    const line = lineOf(value, count);
    if (++count > maxItems) throw tooMany();

    text += `${line}\n`;
    if (text.length < 65_536) continue;

    bytes += text.length;
    if (bytes > maxUploadBytes) throw tooLarge();

    parts.push(Buffer.from(text));
    text = "";
  }

  return { bytes: Buffer.concat([...parts, Buffer.from(text)]), format: "JSON" };
}

/** Returns the number of items. @throws RangeError if the list exceeds a limit */
export function countItems({ bytes }: ItemList): number {
  if (bytes.length > maxUploadBytes) throw tooLarge();

  let count = 0;
  for (let start = 0, end = bytes.indexOf(0x0a); end >= 0; start = end + 1, end = bytes.indexOf(0x0a, start)) {
    if (end - start > maxItemBytes) {
      throw new RangeError(
        `item ${count} is larger than ${maxItemBytes / 1024} KiB; pass a file name or a URL instead`,
      );
    }

    if (++count > maxItems) throw tooMany();
  }

  return count;
}

/** Includes a short list in the spec, and uploads a long one to the Runtime's artifact store. */
export async function itemFields(list: ItemList | number, send: SendUpload, signal?: AbortSignal): Promise<ItemFields> {
  const completions = typeof list === "number" ? list : countItems(list);
  if (typeof list === "number") return { completions };

  const { bytes, format } = list;
  if (bytes.length <= maxInlineItemsBytes) return { completions, items: { inline: bytes.toString(), format } };
  return { completions, items: { upload: await upload(bytes, send, { signal }), format } };
}
