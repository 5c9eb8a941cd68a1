import { decodeJwt } from "jose";
import { failure, StatusError } from "#kube/transport.ts";

/** How long a login lasts, in milliseconds: one working day. Refreshing the token does not extend it. */
export const sessionMs = 8 * 3_600_000;

/** The parts of a login that stay the same when its token is refreshed. */
export interface LoginIdentity {
  /** Random. It binds the cookies of one login to each other. */
  readonly id: string;
  /** The user name in the cluster, if the cluster reports it. */
  readonly user?: string | undefined;
  /** In milliseconds since the epoch. */
  readonly expiresAt: number;
}

export interface Login extends LoginIdentity {
  /** The token for the API server, or the key of `krt console`. */
  readonly secret: string;
  /** When the page should refresh the token, in milliseconds since the epoch. Absent without a refresh token. */
  readonly refreshAt?: number | undefined;
}

export const notLoggedIn = (): StatusError => new StatusError(failure(401, "Unauthorized", "you are not logged in"));

/**
 * When a token expires, in milliseconds since the epoch, or infinity if it is not a JWT with an expiry. The signature
 * is not verified, so use the result only to end access early.
 */
export function tokenExpiry(token: string): number {
  try {
    const { exp } = decodeJwt(token);
    return typeof exp === "number" ? exp * 1000 : Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * A token is refreshed one minute before it expires. A short-lived token is refreshed after half of its remaining time.
 */
export function refreshTime(token: string, now: number): number {
  const remainingMs = Math.min(tokenExpiry(token) - now, sessionMs + 60_000);
  return now + remainingMs - Math.min(60_000, remainingMs / 2);
}
