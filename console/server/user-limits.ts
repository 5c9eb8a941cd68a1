import type { Writable } from "node:stream";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import type { Caller } from "./authentication.ts";

/**
 * Limits the concurrent requests of logged-in users, in total and per user. A request without a login never takes a
 * slot.
 */
export class UserLimits {
  readonly #slots = {
    /** With at most 256 KiB each, all bodies take at most 64 MiB. */
    write: new ConnectionLimiter("write requests", 256, 32),
    /** Leaves connections for short requests. */
    stream: new ConnectionLimiter("pages and downloads", 1500, 200),
  };
  readonly #singleUser: boolean;

  /** @param singleUser whether there is only one user, who may take all slots */
  constructor(singleUser: boolean) {
    this.#singleUser = singleUser;
  }

  /** Holds a slot until `stream` closes. @throws StatusError 429 if there is no free slot */
  hold(kind: "write" | "stream", { login }: Caller, stream: Writable): void {
    const release = this.#slots[kind].take(this.#singleUser ? undefined : (login.user ?? login.secret));
    if (stream.closed) release();
    else stream.once("close", release);
  }
}
