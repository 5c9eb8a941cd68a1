import type { OperationInfo, SessionFailure, SessionResult } from "#api/sessions/api.ts";
import { unreadOutputToDiscard } from "#api/sessions/output-limit.ts";
import { step } from "#machines/lib/settle.ts";
import {
  newSessionOperation,
  type SessionOperationEffect,
  type SessionOperationEvent,
  sessionOperationMachine,
} from "#machines/session-operation/machine.ts";

/** An entry in an operation's event log. Entries are numbered from 1 without gaps. */
export type OperationEvent = { readonly seq: number } & (
  | { readonly type: "started"; readonly pid?: number }
  | { readonly type: "output"; readonly stream: "stdout" | "stderr"; readonly data: Uint8Array }
  | { readonly type: "completed"; readonly result: SessionResult }
  | { readonly type: "failed"; readonly reason: SessionFailure; readonly message: string }
);

/** The properties of an operation that never change. */
export type OperationIdentity = Pick<Operation, "id" | "digest" | "text" | "terminal" | "background" | "isCommand">;

/** The callbacks through which an operation acts on its session. */
export interface OperationHandlers {
  readonly perform: (effect: SessionOperationEffect) => void;
  /** Called when a client has acknowledged events of a running command. */
  readonly onAcknowledged: () => void;
}

const accepted = newSessionOperation();

/** One operation: its statechart, and the events that its client has not acknowledged yet. */
export class Operation {
  readonly id: string;
  /** A hash of the request. It detects an ID that is reused for a different request. */
  readonly digest: string;
  readonly text: string;
  readonly terminal: boolean;
  readonly background: boolean;
  /** True for a command, and false for a file operation. */
  readonly isCommand: boolean;
  readonly #handlers: OperationHandlers;
  readonly #events: OperationEvent[] = [];
  #snapshot = accepted;
  /** The last event, which every attached client needs even after one of them has acknowledged it. */
  #end: OperationEvent | undefined;
  #acknowledged = 0;
  #readers = 0;
  #changed = Promise.withResolvers<void>();

  constructor(identity: OperationIdentity, handlers: OperationHandlers) {
    this.id = identity.id;
    this.digest = identity.digest;
    this.text = identity.text;
    this.terminal = identity.terminal;
    this.background = identity.background;
    this.isCommand = identity.isCommand;
    this.#handlers = handlers;
  }

  /** Sends an event to the statechart, and performs the resulting effects. */
  send(event: SessionOperationEvent): void {
    const { snapshot, effects } = step(sessionOperationMachine, this.#snapshot, event);
    this.#snapshot = snapshot;
    for (const effect of effects) this.#handlers.perform(effect);
  }

  /** The state that clients see. */
  get state(): OperationInfo["state"] {
    const { value } = this.#snapshot;
    if (value === "Accepted" || value === "Queued") return "Waiting";
    return value === "Done" || value === "Forgotten" ? "Done" : "Running";
  }

  /** Only foreground commands count towards the session's parallelism. */
  get needsSlot(): boolean {
    return this.isCommand && !this.terminal && !this.background;
  }

  /** The number of the last event that the client has received. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** Whether a client is attached. */
  get hasReaders(): boolean {
    return this.#readers > 0;
  }

  /** Whether the client has received the result. */
  get #isDelivered(): boolean {
    return this.state === "Done" && this.#events.length === 0;
  }

  add(event: OperationEvent): void {
    if (event.seq <= this.#acknowledged) return;

    this.#events.push(event);
    if (event.type === "completed" || event.type === "failed") {
      this.#end = event;
      this.send({ type: "END" });
    }

    this.#discardUnread();
    this.#wake();
  }

  acknowledge(seq: number): void {
    const last = this.#events.at(-1)?.seq ?? this.#acknowledged;
    this.#acknowledged = Math.max(this.#acknowledged, Math.min(seq, last));
    while ((this.#events[0]?.seq ?? Number.POSITIVE_INFINITY) <= this.#acknowledged) this.#events.shift();
    if (this.#isDelivered) this.send({ type: "FORGET" });
    else if (this.isCommand && this.state === "Running") this.#handlers.onAcknowledged();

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

  /** Yields the events after `seq`, until the operation ends or the signal is aborted. */
  async *after(seq: number, signal: AbortSignal): AsyncGenerator<OperationEvent> {
    const wake = () => this.#wake();
    signal.addEventListener("abort", wake, { once: true });
    this.#readers++;
    try {
      for (let last = seq; !signal.aborted; ) {
        const isNew = (event: OperationEvent | undefined) => event !== undefined && event.seq > last;
        const next = this.#events.find(isNew) ?? [this.#end].find(isNew);
        if (next !== undefined) {
          last = next.seq;
          yield next;
          if (next.type === "completed" || next.type === "failed") return;
        } else if (this.#isDelivered) return;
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
