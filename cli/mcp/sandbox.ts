import { StatusError, TransportError } from "#kube/transport.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import type { OpeningOptions, SessionWaiting } from "#sdk/sessions/opening.ts";
import type { Session } from "#sdk/sessions/session.ts";

/** A sandbox that is unused for this long is closed. The next tool call opens a new one. */
export const idleTimeoutSeconds = 3600;

/** What the tools need from a sandbox. */
export type SandboxAccess = Pick<Sandbox, "use">;

type OnWaiting = (waiting: SessionWaiting) => void;
type Open = (options: Pick<OpeningOptions, "signal" | "onWaiting">) => Promise<Session>;

/** The session of one MCP client. The first tool call opens it, or opens another one after it has ended. */
export class Sandbox {
  readonly #open: Open;
  #session: Promise<Session> | undefined;
  /** Set while a session is being opened. */
  #opening: AbortController | undefined;
  #isClosed = false;

  constructor(open: Open) {
    this.#open = open;
  }

  /**
   * Runs `work` in the session. If a new session had to be opened, the files of the old session are lost.
   *
   * @param onWaiting called if this call opens the session, and the session has to wait
   */
  async use<T>(work: (session: Session) => Promise<T>, onWaiting: OnWaiting = () => {}): Promise<T> {
    if (this.#isClosed) throw new Error("the client has disconnected");
    this.#session ??= this.#openSession(onWaiting);
    const used = this.#session;
    let session: Session | undefined;
    try {
      session = await used;
      return await work(session);
    } catch (error) {
      // After any other error, the session and its files still exist.
      const isLost =
        error instanceof SessionEndedError || error instanceof StatusError || error instanceof TransportError;
      if ((isLost || session === undefined) && this.#session === used) this.#session = undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#opening?.abort(new Error("the client has disconnected"));
    const session = await this.#session?.catch(() => undefined);
    // This only disconnects from a session that was joined.
    await session?.[Symbol.asyncDispose]();
  }

  async #openSession(onWaiting: OnWaiting): Promise<Session> {
    this.#opening = new AbortController();
    try {
      return await this.#open({ signal: this.#opening.signal, onWaiting });
    } finally {
      this.#opening = undefined;
    }
  }
}
