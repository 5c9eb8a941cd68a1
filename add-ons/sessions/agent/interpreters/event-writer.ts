import { sessionChunkBytes } from "#api/sessions/api.ts";
import type { CodeEvent } from "#api/sessions/code.ts";
import type { Operation, OperationEvent } from "../operation.ts";

/** The interpreter is paused while its client has not acknowledged this much output. Each event adds some overhead. */
const maxUnreadBytes = 256 * 1024;
const eventOverheadBytes = 128;

type Unnumbered<T> = T extends unknown ? Omit<T, "seq"> : never;

/** Numbers the events of one operation, and limits the output that the agent holds for its client. */
export class EventWriter {
  readonly #operation: Operation;
  readonly #stop: AbortSignal;
  #unread: { readonly seq: number; readonly bytes: number }[] = [];
  #seq = 0;
  #isDiscarding = false;

  /** @param stop aborted when the operation must end, even if no client reads its output */
  constructor(operation: Operation, stop: AbortSignal) {
    this.#operation = operation;
    this.#stop = stop;
  }

  add(event: Unnumbered<OperationEvent>): void {
    this.#operation.add({ ...event, seq: ++this.#seq });
  }

  /** Adds the events as lines of JSON, and resolves when the client can take more. */
  async print(events: readonly CodeEvent[]): Promise<void> {
    this.#isDiscarding ||= this.#stop.aborted && this.#isFull();
    if (this.#isDiscarding) return;

    let lines = "";
    for (const [index, event] of events.entries()) {
      lines += `${JSON.stringify(event)}\n`;
      if (lines.length < sessionChunkBytes && index < events.length - 1) continue;

      const data = Buffer.from(lines);
      lines = "";
      this.add({ type: "output", stream: "stdout", data });
      this.#unread.push({ seq: this.#seq, bytes: data.length + eventOverheadBytes });
    }

    while (!this.#stop.aborted && this.#isFull()) await this.#operation.acknowledgedMore(this.#stop).catch(() => {});
  }

  #isFull(): boolean {
    this.#unread = this.#unread.filter(({ seq }) => seq > this.#operation.acknowledged);
    return this.#unread.reduce((sum, { bytes }) => sum + bytes, 0) >= maxUnreadBytes;
  }
}
