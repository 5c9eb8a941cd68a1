import type { ClientMessage } from "#api/session-api.ts";
import type { Content } from "./sandbox.ts";

/** Bytes in one message: large enough that the way there and back does not matter. */
const pieceBytes = 512 * 1024;

/** Text as UTF-8. */
export const bytesOf = (data: string | Uint8Array) => (typeof data === "string" ? Buffer.from(data) : data);

interface Piece {
  readonly offset: number;
  readonly data: Uint8Array;
  readonly end: boolean;
  readonly taken: () => void;
}

/**
 * What a client sends to an operation. One piece is under way at a time, and is sent again after a new connection: the server leaves
 * out what it has.
 */
export class RemoteInput {
  readonly #id: string;
  readonly #send: (message: ClientMessage, data: Uint8Array) => void;
  #offset = 0;
  #current: Piece | undefined;
  #isOpen = false;
  #isClosed = false;
  /** Whether another client has already sent input, in which case the current offset must be requested first. */
  #isForeign: boolean;
  #last: Promise<void> = Promise.resolve();

  constructor(id: string, isForeign: boolean, send: (message: ClientMessage, data: Uint8Array) => void) {
    this.#id = id;
    this.#isForeign = isForeign;
    this.#send = send;
  }

  /** Resolves when the server has the data, or the operation has ended. Calls stay in order even if they are not awaited. */
  write(data: Uint8Array): Promise<void> {
    for (let at = 0; at < data.byteLength; at += pieceBytes) this.#add(data.subarray(at, at + pieceBytes), false);
    return this.#last;
  }

  end(): Promise<void> {
    this.#add(new Uint8Array(), true);
    return this.#last;
  }

  /**
   * Sends a whole source and then closes the input. If the operation ends first, the rest is not read. @throws the source's
   * error
   */
  async feed(source: Content): Promise<void> {
    for await (const piece of typeof source === "string" || source instanceof Uint8Array ? [source] : source) {
      await this.write(bytesOf(piece));
      if (this.#isClosed) return;
    }
    await this.end();
  }

  /** Input can be taken (again): there is a connection, and the operation has begun. */
  open(): void {
    this.#isOpen = true;
    this.#say();
  }

  /** Called when the connection is lost. */
  interrupt(): void {
    this.#isOpen = false;
  }

  /** Called when the operation has ended and no more input is read. */
  close(): void {
    this.#isOpen = false;
    this.#current?.taken();
    this.#current = undefined;
    this.#isClosed = true;
  }

  /**
   * The server has so many bytes.
   * @returns false when it lacks some that are not kept here: it has forgotten them
   */
  taken(offset: number): boolean {
    if (this.#isForeign) {
      this.#isForeign = false;
      this.#offset += offset;
      if (this.#current !== undefined) this.#current = { ...this.#current, offset: this.#current.offset + offset };
      this.#say();
      return true;
    }
    const piece = this.#current;
    if (piece === undefined) return true;
    if (offset < piece.offset) return false;
    if (offset < piece.offset + piece.data.byteLength) {
      this.#say();
      return true;
    }
    this.#current = undefined;
    piece.taken();
    return true;
  }

  #add(data: Uint8Array, end: boolean): void {
    this.#last = this.#last.then(
      () =>
        new Promise<void>((taken) => {
          if (this.#isClosed) return taken();
          this.#current = { offset: this.#offset, data, end, taken };
          this.#offset += data.byteLength;
          this.#say();
        }),
    );
  }

  #say(): void {
    if (!this.#isOpen) return;
    if (this.#isForeign) {
      this.#send({ type: "input", id: this.#id, offset: 0 }, new Uint8Array());
      return;
    }
    if (this.#current === undefined) return;
    const { offset, data, end } = this.#current;
    this.#send({ type: "input", id: this.#id, offset, ...(end && { end }) }, data);
  }
}
