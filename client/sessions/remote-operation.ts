import type { ClientMessage, ServerMessage, SessionOperation, SessionResult } from "#api/session-api.ts";
import { OperationFailedError } from "./errors.ts";
import { RemoteInput } from "./remote-input.ts";

export interface OutputPiece {
  readonly stream: "stdout" | "stderr";
  readonly data: Buffer;
}

/** The server keeps output until it is acknowledged, and holds up the program: told after so many bytes or pieces. */
const acknowledgeBytes = 64 * 1024;
const acknowledgePieces = 16;

type Send = (message: ClientMessage, data?: Uint8Array) => void;

/** One operation of a session as its client sees it, across connections. */
export class RemoteOperation {
  readonly id: string;
  /** Undefined for one that somebody else began. */
  readonly content: SessionOperation | undefined;
  readonly input: RemoteInput;
  /** How it ended. @throws OperationFailedError, or what ended the session */
  readonly result: Promise<SessionResult>;
  readonly #onOver: () => void;
  readonly #send: Send;
  readonly #end = Promise.withResolvers<SessionResult>();
  readonly #pieces: (OutputPiece & { readonly seq: number })[] = [];
  #changed = Promise.withResolvers<void>();
  #received = 0;
  #isOver = false;
  #isCancelled = false;
  #isAbandoned = false;
  #unacknowledged = { bytes: 0, pieces: 0 };

  /** @param onOver called when nothing more is to be said or heard of it */
  constructor(id: string, content: SessionOperation | undefined, send: Send, onOver: () => void) {
    this.#onOver = onOver;
    this.id = id;
    this.content = content;
    this.#send = send;
    this.input = new RemoteInput(id, content === undefined, send);
    this.result = this.#end.promise;
    this.result.catch(() => {}); // told to those who ask
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Begins it, or goes on with it on a new connection. */
  begin(): void {
    const { id } = this;
    // What was given up must not begin after all, should the server never have heard of it.
    const content = this.#isAbandoned ? undefined : this.content;
    const after = this.#received > 0 ? { after: this.#received } : {};
    this.#send(
      content === undefined ? { type: "attach", id, ...after } : { type: "send", id, operation: content, ...after },
    );
    if (this.#isCancelled) this.#send({ type: "cancel", id });
  }

  /** It was cancelled, perhaps into a broken line: each new connection is told again. */
  noteCancel(): void {
    this.#isCancelled = true;
  }

  /** It fails for its caller at once. The line goes on with it until the server has ended it, and may forget it. */
  abandon(why: unknown): void {
    if (this.#isOver || this.#isAbandoned) return;
    this.#isAbandoned = true;
    this.noteCancel();
    this.#send({ type: "cancel", id: this.id });
    if (this.#received > 0) this.#acknowledge(this.#received);
    this.input.close();
    this.#wake();
    this.#end.reject(why);
  }

  /** A message of the server about it. */
  take(message: Exclude<ServerMessage, { type: "operations" }>, data: Buffer): void {
    if (this.#isOver) return;
    switch (message.type) {
      case "accepted":
        // A command takes input once it runs.
        if (this.content?.command === undefined || this.#received > 0) this.input.open();
        return;
      case "taken":
        if (!this.input.taken(message.offset)) {
          this.abandon(
            new OperationFailedError("Lost", "what was sent is lost, because the agent of the Pod restarted"),
          );
        }
        return;
      case "failed":
        if (message.seq > 0 && message.seq <= this.#received) return;
        this.fail(new OperationFailedError(message.reason, message.message));
        if (message.seq > 0) this.#acknowledge(message.seq);
        return;
    }
    if (message.seq <= this.#received) return;
    this.#received = message.seq;
    if (message.type === "started") this.input.open();
    else if (message.type === "output" && this.#isAbandoned) this.#acknowledge(message.seq);
    else if (message.type === "output") {
      this.#pieces.push({ stream: message.stream, data, seq: message.seq });
      this.#wake();
    } else {
      this.#over();
      this.#end.resolve(message.result);
      this.#acknowledge(message.seq);
    }
  }

  /** It ends here, whatever becomes of it there. */
  fail(error: unknown): void {
    this.#over();
    this.#end.reject(error);
  }

  /** What it prints, in order, until it is over. To be read once; who reads slowly slows it down. */
  async *output(): AsyncGenerator<OutputPiece> {
    for (;;) {
      const piece = this.#pieces.shift();
      if (piece !== undefined) {
        this.#note(piece.seq, piece.data.byteLength);
        yield piece;
      } else if (this.#isOver || this.#isAbandoned) return;
      else await this.#changed.promise;
    }
  }

  #note(seq: number, bytes: number): void {
    const { bytes: before, pieces } = this.#unacknowledged;
    this.#unacknowledged = { bytes: before + bytes, pieces: pieces + 1 };
    if (before + bytes >= acknowledgeBytes || pieces + 1 >= acknowledgePieces) this.#acknowledge(seq);
  }

  #acknowledge(seq: number): void {
    this.#unacknowledged = { bytes: 0, pieces: 0 };
    this.#send({ type: "acknowledge", id: this.id, seq });
  }

  #over(): void {
    this.#isOver = true;
    this.#onOver();
    this.input.close();
    this.#wake();
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
