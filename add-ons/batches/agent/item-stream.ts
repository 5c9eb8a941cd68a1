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
  /** The beginning of the output, up to the limit. */
  readonly bytes: string;
  /** The end of the output. It is present only if the output exceeded the limit, and can overlap `bytes`. */
  readonly tail?: string;
}

export interface MarkedOutput extends ItemOutput {
  /** The rest of the marked line. */
  readonly note: string;
}

const noOutput: ItemOutput = { bytes: "" };

/** The tail is a quarter of the limit. */
function append(output: ItemOutput, more: string, limit: number): ItemOutput {
  const { bytes, tail = bytes } = output;
  if (more === "") return output;
  if (bytes.length + more.length <= limit) return { bytes: bytes + more };
  return { bytes: bytes + more.slice(0, limit - bytes.length), tail: (tail + more).slice(-limit / 4) };
}

export function joinOutput(parts: readonly ItemOutput[], limit: number): ItemOutput {
  return parts.reduce(
    (joined, { bytes, tail }) => ({ ...append(joined, bytes, limit), ...(tail !== undefined && { tail }) }),
    noOutput,
  );
}

/** The length of a note besides its JSON. */
const noteOverhead = 32;

export class ItemStream {
  readonly #mark: string;
  readonly #limit: number;
  /** The end of the stream, which is or may become a marked line. */
  #held = "";
  #output = noOutput;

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
      items.push({ ...this.#output, note: text.slice(at + mark.length, end) });
      this.#output = noOutput;
      from = end + 1;
    }
  }

  /** Returns what was printed after the last mark. */
  end(): ItemOutput {
    if (!this.#held.startsWith(this.#mark)) this.#keep(this.#held);
    return this.#output;
  }

  #keep(bytes: string): void {
    this.#output = append(this.#output, bytes, this.#limit);
  }
}
