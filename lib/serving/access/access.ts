import { hash } from "node:crypto";
import { group, version } from "#api/labels.ts";
import { sessionsGroup, sessionsVersion } from "#api/sessions/api.ts";
import { useOfWorkspace } from "#api/workspaces/permission.ts";
import { type ResourceAttributes, reviewAccess } from "#kube/access-review.ts";
import type { Requester } from "#kube/requester.ts";
import { failure, StatusError, type Transport } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import type { Clock } from "#system/ports.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { Memo } from "./memo.ts";

/** The permissions that the gateway's routes require. Permission to read a Run grants none of them. */
const permissions = {
  call: { verb: "call", group, version },
  list: { verb: "list", group, version },
  // The same permission as for sessions through the API server.
  "work in": { verb: "get", group: sessionsGroup, version: sessionsVersion, subresource: "session" },
  // A WebSocket starts with a GET request, but read-only roles with wildcards also grant `get`.
  "connect to": { verb: "create", group: sessionsGroup, version: sessionsVersion, subresource: "session" },
} as const;

export type RunVerb = keyof typeof permissions;

/** How long an approval is cached, in milliseconds. A revoked permission stops working within seconds. */
const allowedTtlMs = 5000;
/** A denial is cached more briefly, because an administrator may be about to grant the permission. */
const deniedTtlMs = 1000;
const maxEntries = 4096;
/**
 * Anyone can make up tokens. Their reviews must not crowd out the reviews for users whose tokens were accepted before.
 */
const maxNewTokenReviews = 64;
/** The timeout of a review, in milliseconds. Kubernetes components use the same timeout for a TokenReview. */
export const reviewTimeoutMs = 10_000;

/** Returns the user that a token belongs to, or undefined if the token is invalid. */
export type Authenticate = (token: string) => Promise<Requester | undefined>;

/** Authenticates callers and checks their permissions. If the API server does not respond, every request is denied. */
export class AccessControl {
  readonly #transport: Transport;
  readonly #authenticate: Authenticate;
  readonly #users: Memo<Requester | undefined>;
  readonly #permissions: Memo<string | undefined>;
  /** Hashes of the tokens that passed their last review, oldest first. */
  readonly #accepted = new BoundedMap<string, true>(maxEntries);
  readonly #newTokenReviews = new ConnectionLimiter("reviews of new tokens", maxNewTokenReviews, maxNewTokenReviews);

  /**
   * Without `authenticate`, no token is valid. The extension API omits it, because the API server authenticates its
   * callers.
   */
  constructor(deps: { readonly transport: Transport; readonly clock: Clock; readonly authenticate?: Authenticate }) {
    this.#transport = deps.transport;
    this.#authenticate = deps.authenticate ?? (async () => undefined);
    this.#users = new Memo(deps.clock, maxEntries, allowedTtlMs);
    this.#permissions = new Memo(deps.clock, maxEntries, allowedTtlMs);
  }

  /**
   * @param authorization the request's header, or the user that a certificate authenticated
   * @throws StatusError 401, or 429 if too many new tokens are being reviewed
   */
  async user(authorization: string | Requester | undefined): Promise<Requester> {
    if (typeof authorization === "object") return authorization;

    const token = tokenOf(authorization);
    // The token itself is not kept.
    const key = hash("sha256", token, "base64");
    const ttl = (user: Requester | undefined) => (user === undefined ? deniedTtlMs : allowedTtlMs);
    const user = await this.#users.get(key, ttl, () => this.#review(key, token));
    if (user === undefined) throw unauthorized("the token is invalid or has expired; get a new token");
    return user;
  }

  async #review(key: string, token: string): Promise<Requester | undefined> {
    const release = this.#accepted.has(key) ? undefined : this.#newTokenReviews.take(undefined);
    const user = await this.#authenticate(token).finally(release);
    if (user === undefined) this.#accepted.delete(key);
    else this.#accepted.set(key, true);
    return user;
  }

  /** @throws StatusError 403 or 503 */
  async demand(
    user: Requester,
    verb: RunVerb,
    object: { readonly namespace: string; readonly name?: string },
  ): Promise<void> {
    const { namespace, name } = object;
    const denial = await this.#denial(user, { ...permissions[verb], resource: "runs", ...object });
    if (denial === undefined) return;

    const description = name === undefined ? `runs in ${namespace}` : `Run ${namespace}/${name}`;
    const permission = permissions[verb];
    const resource = `runs.${permission.group}${"subresource" in permission ? `/${permission.subresource}` : ""}`;
    const message = `${user.username} may not ${verb} ${description}: this requires the verb ${permission.verb} on ${resource}`;
    throw new StatusError(failure(403, "Forbidden", denial === "" ? message : `${message} (${denial})`));
  }

  /** Requires the permissions to run commands in a session. @throws StatusError 403 or 503 */
  async demandSession(user: Requester, session: { readonly namespace: string; readonly name: string }): Promise<void> {
    await this.demand(user, "work in", session);
    await this.demand(user, "connect to", session);
  }

  /** A session in a workspace can read and change all of its files. @throws StatusError 403 or 503 */
  async demandWorkspace(
    user: Requester,
    workspace: { readonly namespace: string; readonly name: string },
  ): Promise<void> {
    const { namespace, name } = workspace;
    const denial = await this.#denial(user, { ...useOfWorkspace, namespace, name });
    if (denial === undefined) return;

    const { verb, resource, subresource } = useOfWorkspace;
    const message = `${user.username} may not connect to a session in PersistentWorkspace ${namespace}/${name}: this requires the verb ${verb} on ${resource}/${subresource}`;
    throw new StatusError(failure(403, "Forbidden", denial === "" ? message : `${message} (${denial})`));
  }

  /** Returns the authorizers' reason for a denial, which can be empty, or undefined if the request is allowed. */
  #denial(user: Requester, attributes: ResourceAttributes): Promise<string | undefined> {
    const { verb, resource, namespace, name } = attributes;
    const key = JSON.stringify([verb, resource, namespace, name, user]);
    const ttl = (why: string | undefined) => (why === undefined ? allowedTtlMs : deniedTtlMs);
    return this.#permissions.get(key, ttl, async () => {
      const review = await reviewAccess(this.#transport, user, attributes, reviewTimeoutMs).catch((cause: unknown) => {
        const message = `could not check permission to ${verb} ${resource} in namespace ${namespace}; try again`;
        throw new StatusError(failure(503, "ServiceUnavailable", message), undefined, { cause });
      });
      return review.allowed ? undefined : review.why;
    });
  }
}

/** @throws StatusError 401 */
export function tokenOf(authorization: string | undefined): string {
  const [, token] = /^Bearer +(\S+)$/i.exec(authorization ?? "") ?? [];
  if (token !== undefined) return token;
  throw unauthorized("the request has no token; send the header Authorization: Bearer TOKEN");
}

const unauthorized = (message: string) => new StatusError(failure(401, "Unauthorized", message));
