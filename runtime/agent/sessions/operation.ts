import type { OperationInfo, SessionFailure, SessionResult } from "#api/session-api.ts";
import { unreadOutputToDiscard } from "#api/session-output.ts";

/** What happened in an operation. Numbered from 1 without gaps. */
export type OperationEvent = { readonly seq: number } & (
  | { readonly type: "started" }
  | { readonly type: "output"; readonly stream: "stdout" | "stderr"; readonly data: Uint8Array }
  | { readonly type: "completed"; readonly result: SessionResult }
  | { readonly type: "failed"; readonly reason: SessionFailure; readonly message: string }
);

/** One operation, and the events that its client has not acknowledged yet. */
export class Operation {
  readonly id: string;
  /** Of its content: an id that comes again with another one is a mistake. */
  readonly digest: string;
  readonly text: string;
  readonly terminal: boolean;
  readonly background: boolean;
  /** A program, whose input goes to the executor; otherwise files. */
  readonly isCommand: boolean;
  state: OperationInfo["state"] = "Waiting";
  readonly #events: OperationEvent[] = [];
  readonly #stop = new AbortController();
  #acknowledged = 0;
  #readers = 0;
  #changed = Promise.withResolvers<void>();
  readonly #onAcknowledged: (operation: Operation) => void;

  constructor(
    about: Pick<Operation, "id" | "digest" | "text" | "terminal" | "background" | "isCommand">,
    onAcknowledged: (operation: Operation) => void,
  ) {
    this.id = about.id;
    this.digest = about.digest;
    this.text = about.text;
    this.terminal = about.terminal;
    this.background = about.background;
    this.isCommand = about.isCommand;
    this.#onAcknowledged = onAcknowledged;
  }

  /** Terminals and background commands run beside the queue. */
  get needsTurn(): boolean {
    return !this.terminal && !this.background;
  }

  /** Aborted by {@link stop}, with the cause as its reason. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  stop(cause: "cancelled" | "timed-out"): void {
    this.#stop.abort(cause);
  }

  /** The latest event that the client has. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** The client has the end. */
  get isTaken(): boolean {
    return this.state === "Done" && this.#events.length === 0;
  }

  add(event: OperationEvent): void {
    if (event.seq <= this.#acknowledged) return;
    this.#events.push(event);
    if (event.type === "completed" || event.type === "failed") this.state = "Done";
    this.#discardUnread();
    this.#wake();
  }

  acknowledge(seq: number): void {
    const last = this.#events.at(-1)?.seq ?? this.#acknowledged;
    this.#acknowledged = Math.max(this.#acknowledged, Math.min(seq, last));
    while ((this.#events[0]?.seq ?? Number.POSITIVE_INFINITY) <= this.#acknowledged) this.#events.shift();
    this.#onAcknowledged(this);
    this.#wake();
  }

  /** Resolves at the next change, so that a producer can wait for its reader. */
  async acknowledgedMore(signal: AbortSignal): Promise<void> {
    const wake = () => this.#wake();
    signal.addEventListener("abort", wake, { once: true });
    await this.#changed.promise;
    signal.removeEventListener("abort", wake);
    signal.throwIfAborted();
  }

  /** The events after `seq`, to the last one or until the signal is aborted. */
  async *after(seq: number, signal: AbortSignal): AsyncGenerator<OperationEvent> {
    const wake = () => this.#wake();
    signal.addEventListener("abort", wake, { once: true });
    this.#readers++;
    try {
      for (let last = seq; !signal.aborted; ) {
        const next = this.#events.find((event) => event.seq > last);
        if (next !== undefined) {
          last = next.seq;
          yield next;
          if (next.type === "completed" || next.type === "failed") return;
        } else if (this.isTaken) return;
        else await this.#changed.promise;
      }
    } finally {
      signal.removeEventListener("abort", wake);
      this.#readers--;
      this.#discardUnread();
    }
  }

  /** A background command must keep running when no client reads its output. */
  #discardUnread(): void {
    if (!this.background || this.#readers > 0) return;
    const last = this.#events[unreadOutputToDiscard(this.#events) - 1];
    if (last !== undefined) this.acknowledge(last.seq);
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
