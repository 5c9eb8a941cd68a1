/**
 * Splits one output stream of a worker into items. After each item, the worker prints a line that begins with a random
 * mark:
 *
 * | Standard output | Standard error | Meaning |
 * | --- | --- | --- |
 * | `ready` | `ready` | The program has loaded. |
 * | `INDEX xCODE` | `INDEX` | The command exited. An `o` follows if it wrote outputs. |
 * | `INDEX vJSON`, `INDEX eJSON`, `INDEX l` | `INDEX` | The handler returned a value, threw an error, or returned too much. |
 * | `end` | | The worker starts no more items. |
 *
 * A handler's worker does not mark its last item on standard error. Its exit completes that item, so that output and
 * errors during the final flush are part of a result.
 *
 * User code can print anything, so everything that is kept has a limit.
 */

/** What an item printed. Strings have one character for each byte. */
export interface ItemOutput {
  readonly bytes: string;
  readonly isTruncated: boolean;
}

export interface MarkedOutput extends ItemOutput {
  /** The rest of the marked line. */
  readonly note: string;
}

export function joinOutput(parts: readonly ItemOutput[], limit: number): ItemOutput {
  const bytes = parts.map((part) => part.bytes).join("");
  return { bytes: bytes.slice(0, limit), isTruncated: bytes.length > limit || parts.some((part) => part.isTruncated) };
}

/** The length of a note besides its JSON. */
const noteOverhead = 32;

export class ItemStream {
  readonly #mark: string;
  readonly #limit: number;
  /** The end of the stream, which is or may become a marked line. */
  #held = "";
  #bytes = "";
  #isTruncated = false;

  constructor(mark: string, limit: number) {
    this.#mark = mark;
    this.#limit = limit;
  }

  /** Returns the items that these bytes complete. */
  push(bytes: Uint8Array): MarkedOutput[] {
    const mark = this.#mark;
    const text = this.#held + Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
    const items: MarkedOutput[] = [];
    for (let from = 0; ; ) {
      const at = text.indexOf(mark, from);
      const end = at < 0 ? -1 : text.indexOf("\n", at);
      if (end < 0) {
        const isNote = at >= 0 && text.length - at <= mark.length + this.#limit + noteOverhead;
        const held = isNote ? at : Math.max(from, text.length - mark.length + 1);
        this.#keep(text.slice(from, held));
        this.#held = text.slice(held);
        return items;
      }
      this.#keep(text.slice(from, at));
      items.push({ bytes: this.#bytes, isTruncated: this.#isTruncated, note: text.slice(at + mark.length, end) });
      this.#bytes = "";
      this.#isTruncated = false;
      from = end + 1;
    }
  }

  /** Returns what was printed after the last mark. */
  end(): ItemOutput {
    if (!this.#held.startsWith(this.#mark)) this.#keep(this.#held);
    return { bytes: this.#bytes, isTruncated: this.#isTruncated };
  }

  #keep(bytes: string): void {
    const free = this.#limit - this.#bytes.length;
    this.#isTruncated ||= bytes.length > free;
    this.#bytes += bytes.slice(0, free);
  }
}
