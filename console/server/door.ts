import { createHash, timingSafeEqual } from "node:crypto";
import type { Cancel, Clock } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { userOf } from "#sdk/cluster/user.ts";
import { notLoggedIn, sessionMs, tokenExpiry } from "./login.ts";
import { reviewMs } from "./rights.ts";

/** Access to the cluster with the permissions of one user. */
export interface ClusterAccess {
  readonly client: Client;
  /** Aborted just before the client is closed. Whatever still uses the client must stop. */
  readonly closed: AbortSignal;
}

/** Who gets in, and as whom. */
export interface Authenticator {
  /** Whether everybody who gets in is the person who started the console. */
  readonly own: boolean;
  /**
   * Lets somebody in.
   * @returns their user name, if the cluster reports it
   * @throws StatusError when the token is none
   */
  enter(token: string): Promise<string | undefined>;
  /** Whose secret it is. @throws StatusError when it is nobody's any more */
  callerOf(secret: string): ClusterAccess;
  /** Ends the connections that it has opened. */
  close(): void;
}

/**
 * The door of a console that somebody runs for themselves: whoever has the key, which is part of the link that `krt console`
 * prints, is that person.
 */
export function ownDoor(client: Client, key: string): Authenticator {
  const isKey = (text: string) => timingSafeEqual(digest(text), digest(key));
  const closed = new AbortController().signal;
  return {
    own: true,
    async enter(token) {
      if (isKey(token)) return undefined;
      const message = "this link is of a console that has ended; open the link that `krt console` printed last";
      throw new StatusError(failure(401, "Unauthorized", message));
    },
    callerOf(secret) {
      if (!isKey(secret)) throw notLoggedIn();
      return { client, closed };
    },
    close() {},
  };
}

export interface TokenDoorOptions {
  /** A client whose requests have this token. */
  readonly connect: (token: string) => Client;
  readonly clock: Clock;
}

/**
 * The door of a console for many: whoever has a token of the cluster is whom the cluster knows by it. The token itself is their
 * secret, so nothing about anybody is kept but connections.
 */
export function tokenDoor({ connect, clock }: TokenDoorOptions): Authenticator {
  const clients = new Map<string, ClusterAccess & { readonly close: Cancel }>();
  const accessOf = (token: string): ClusterAccess => {
    const known = clients.get(token);
    if (known !== undefined) return known;
    const client = connect(token);
    const closing = new AbortController();
    const close = () => {
      cancel();
      clients.delete(token);
      closing.abort();
      void client.transport.close();
    };
    // A download may outlast its token until its next review.
    const cancel = clock.after(Math.min(sessionMs, tokenExpiry(token) + reviewMs - clock.now()), close);
    const access = { client, closed: closing.signal, close };
    clients.set(token, access);
    return access;
  };
  return {
    own: false,
    async enter(token) {
      const client = connect(token);
      try {
        return await userOf(client);
      } catch (error) {
        if (!(error instanceof StatusError) || error.code !== 401) throw error;
        const message = "the cluster does not know this token; it may have expired: make a new one";
        throw new StatusError(failure(401, "Unauthorized", message), undefined, { cause: error });
      } finally {
        await client.transport.close();
      }
    },
    callerOf: accessOf,
    close() {
      for (const { close } of [...clients.values()]) close();
    },
  };
}

/** Digests are compared, so that the time taken says nothing about the key. */
const digest = (text: string) => createHash("sha256").update(text).digest();
