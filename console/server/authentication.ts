import type { FastifyRequest } from "fastify";
import { withArchive } from "#clients/archive-client.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { Cancel, Clock } from "#system/ports.ts";
import { tokenExpiredReason } from "../protocol.ts";
import type { Authenticator, ClusterAccess } from "./authenticator.ts";
import { type Login, notLoggedIn, tokenExpiry } from "./login.ts";
import type { LoginCookies } from "./login-cookies.ts";

/** A user who is logged in. */
export interface Caller extends ClusterAccess {
  readonly login: Login;
}

/** Authenticates a request. @throws StatusError 401 without a valid login */
export type CallerOf = (request: Pick<FastifyRequest, "headers">) => Promise<Caller>;

/** Authenticates each request only once, however often it is called. */
export function callerResolver(cookies: LoginCookies, authenticator: Authenticator, clock: Clock): CallerOf {
  const callers = new WeakMap<object, Promise<Caller>>();
  const authenticate: CallerOf = async ({ headers }) => {
    const login = await cookies.read(headers.cookie);
    if (login === undefined) throw notLoggedIn();
    if (tokenExpiry(login.secret) <= clock.now()) throw tokenExpired(login);

    const access = authenticator.callerOf(login.secret);
    return { ...access, client: withArchive(access.client), login };
  };

  return (request) => {
    const caller = callers.get(request) ?? authenticate(request);
    callers.set(request, caller);
    return caller;
  };
}

/** The page uses the reason to decide whether refreshing the token can help. */
export function tokenExpired({ refreshAt }: Login): StatusError {
  const reason = refreshAt === undefined ? "Unauthorized" : tokenExpiredReason;
  return new StatusError(failure(401, reason, "your token has expired; log in again"));
}

/** Calls `end` once, asynchronously, at `deadline` or when the caller's connections to the cluster are closed. */
export function whenAccessEnds({ closed }: ClusterAccess, deadline: number, clock: Clock, end: () => void): Cancel {
  const cancel = () => {
    cancelTimer();
    closed.removeEventListener("abort", fire);
  };

  const fire = () => {
    cancel();
    end();
  };

  const cancelTimer = clock.after(closed.aborted ? 0 : Math.max(0, deadline - clock.now()), fire);
  closed.addEventListener("abort", fire);
  return cancel;
}
