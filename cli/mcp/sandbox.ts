import { SessionEndedError } from "#client/sessions/errors.ts";
import type { Session } from "#client/sessions/session.ts";
import { StatusError, TransportError } from "#kube/transport.ts";

/** A sandbox that is unused for this long is closed. The next tool call opens a new one. */
export const idleTimeoutSeconds = 3600;

/** What the tools need from a sandbox. */
export type SandboxAccess = Pick<Sandbox, "use">;

/** The session of one MCP client: opened by the first who needs it, anew when it has ended, closed with the client. */
export class Sandbox {
  readonly #open: () => Promise<Session>;
  #session: Promise<Session> | undefined;
  #isClosed = false;

  constructor(open: () => Promise<Session>) {
    this.#open = open;
  }

  /** Does some work in the session; files are gone where another one had to be opened. */
  async use<T>(work: (session: Session) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new Error("the client has left");
    this.#session ??= this.#open();
    const used = this.#session;
    let session: Session | undefined;
    try {
      session = await used;
      return await work(session);
    } catch (error) {
      // Whatever else went wrong, the session and its files are still there.
      const isLost =
        error instanceof SessionEndedError || error instanceof StatusError || error instanceof TransportError;
      if ((isLost || session === undefined) && this.#session === used) this.#session = undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const session = await this.#session?.catch(() => undefined);
    await session?.close();
  }
}
