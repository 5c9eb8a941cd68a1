/**
 * Stores a login in the browser, so that every replica can serve it, also after a restart.
 *
 * A small login fits into one HttpOnly cookie. A token with many groups does not: browsers limit a cookie to 4 KiB, and
 * nginx by default limits all headers of a response to 4 KiB. The console then returns the encrypted tokens in the
 * response body, and the page stores them as overflow cookies. They are useless without the HttpOnly cookie, which
 * holds the ID that they are bound to.
 */

import { failure, StatusError } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";
import type { OverflowCookie } from "../protocol.ts";
import type { Login, LoginIdentity } from "./login.ts";
import { type SealedClaims, seal, unseal } from "./seal.ts";
import type { PendingLogin } from "./single-sign-on.ts";

/** How long a user may take at the identity provider, in milliseconds. */
const pendingMs = 600_000;

/** Leaves enough of nginx's `proxy_buffer_size` (4 KiB) for the security headers and a Location. */
const maxInlineBytes = 2700;

/** Two such cookies and the HttpOnly one fit into nginx's limit for the Cookie header (8 KiB). */
const overflowBytes = 3700;
const overflowIndexes = [0, 1];

/** No request carries both tokens, so each of them can use the whole Cookie header. */
const overflowPaths = { token: "/api/", refresh: "/tokens/" } as const;
type Overflow = keyof typeof overflowPaths;

export interface CookieOptions {
  /** 32 bytes. All replicas have the same key. */
  readonly key: Uint8Array;
  /** Whether the page is served over TLS. Without TLS, only this machine is served. */
  readonly secure: boolean;
  /** Browsers share cookies between the ports of a host, so local consoles put the port into the name. */
  readonly port: () => number;
  readonly clock: Clock;
}

export interface StoredLogin {
  /** The Set-Cookie header. */
  readonly header: string;
  /** Empty for a small login. */
  readonly overflow: readonly OverflowCookie[];
}

interface Claims extends SealedClaims {
  readonly id: string;
  readonly user?: string | undefined;
  /** The token as it is, if it is small or is not a JWT. */
  readonly secret?: string;
  /** A JWT whose payload is decoded, because base64 compresses badly. */
  readonly jwt?: readonly [header: string, payload: string, signature: string];
  readonly refreshAt?: number | undefined;
  readonly refreshToken?: string | undefined;
}

export class LoginCookies {
  readonly #options: CookieOptions;

  constructor(options: CookieOptions) {
    this.#options = options;
  }

  /** @throws StatusError 413 if a token is too large for the Cookie header */
  async store(login: Login, refreshToken?: string): Promise<StoredLogin> {
    const { key } = this.#options;
    const { id, user, secret, refreshAt, expiresAt } = login;
    const identity = { aud: "session", exp: Math.floor(expiresAt / 1000), id, user };
    const token = { ...packToken(secret), refreshAt };
    const cookie = (sealed: string) => `${this.#name()}=${sealed}; Path=/; HttpOnly; ${this.#attributes(expiresAt)}`;

    let sealed = await seal(key, { ...identity, secret, refreshAt, refreshToken });
    if (sealed.length > maxInlineBytes) {
      sealed = await seal(key, { ...identity, ...token, refreshToken }, { compress: true });
    }

    if (sealed.length <= maxInlineBytes) return { header: cookie(sealed), overflow: [] };

    const overflow = await Promise.all([
      this.#overflow("token", login, token),
      refreshToken === undefined ? [] : this.#overflow("refresh", login, { refreshToken }),
    ]);
    return { header: cookie(await seal(key, identity)), overflow: overflow.flat() };
  }

  /** Returns the login in a Cookie header, or undefined if there is no valid login. */
  async read(cookies: string | undefined): Promise<Login | undefined> {
    const main = await this.#unseal<Claims>(cookies, [this.#name()], "session");
    if (main === undefined) return undefined;

    const claims = unpackToken(main) === undefined ? await this.#readOverflow("token", cookies, main) : main;
    const secret = claims && unpackToken(claims);
    return secret === undefined ? undefined : { ...identityOf(main), secret, refreshAt: claims?.refreshAt };
  }

  /** Returns the refresh token from the Cookie header of a refresh request. */
  async readRefreshToken(
    cookies: string | undefined,
  ): Promise<{ readonly identity: LoginIdentity; readonly refreshToken: string } | undefined> {
    const main = await this.#unseal<Claims>(cookies, [this.#name()], "session");
    if (main === undefined) return undefined;

    const claims = unpackToken(main) === undefined ? await this.#readOverflow("refresh", cookies, main) : main;
    const refreshToken = claims?.refreshToken;
    return refreshToken === undefined ? undefined : { identity: identityOf(main), refreshToken };
  }

  /** The Set-Cookie headers that delete a login. */
  clear(): string[] {
    const overflow = (["token", "refresh"] as const).flatMap((kind) =>
      this.#overflowNames(kind).map((name) => `${name}=; Path=${overflowPaths[kind]}; ${this.#attributes(0)}`),
    );
    return [`${this.#name()}=; Path=/; HttpOnly; ${this.#attributes(0)}`, ...overflow];
  }

  /**
   * The Set-Cookie header for a login in progress. It is `Lax`, because the identity provider redirects from another
   * site.
   */
  async storePending(pending: PendingLogin): Promise<string> {
    const { key, clock } = this.#options;
    const expiresAt = clock.now() + pendingMs;
    const sealed = await seal(key, { aud: "login", exp: expiresAt / 1000, secret: JSON.stringify(pending) });
    return `${this.#name()}-login=${sealed}; Path=/; HttpOnly; ${this.#attributes(expiresAt, "Lax")}`;
  }

  async readPending(cookies: string | undefined): Promise<PendingLogin | undefined> {
    const claims = await this.#unseal<Claims>(cookies, [`${this.#name()}-login`], "login");
    return claims?.secret === undefined ? undefined : (JSON.parse(claims.secret) as PendingLogin);
  }

  clearPending(): string {
    return `${this.#name()}-login=; Path=/; HttpOnly; ${this.#attributes(0, "Lax")}`;
  }

  async #overflow(
    kind: Overflow,
    { id, expiresAt }: LoginIdentity,
    claims: Partial<Claims>,
  ): Promise<OverflowCookie[]> {
    const bound = { ...claims, aud: `${kind}:${id}`, exp: Math.floor(expiresAt / 1000) };
    const sealed = await seal(this.#options.key, bound, { compress: true });
    const limit = overflowBytes * overflowIndexes.length;
    if (sealed.length > limit) {
      const message =
        `the ${kind === "token" ? "token" : "refresh token"} needs ${sealed.length} bytes of cookies, but the limit is ${limit}; ` +
        "configure the identity provider to include fewer groups, or log in with the token of a ServiceAccount";
      throw new StatusError(failure(413, "RequestEntityTooLarge", message));
    }

    return this.#overflowNames(kind).map((name, index) => ({
      name,
      value: sealed.slice(index * overflowBytes, (index + 1) * overflowBytes),
      path: overflowPaths[kind],
      maxAgeMs: expiresAt - this.#options.clock.now(),
    }));
  }

  #readOverflow(kind: Overflow, cookies: string | undefined, { id }: Claims): Promise<Claims | undefined> {
    return this.#unseal<Claims>(cookies, this.#overflowNames(kind), `${kind}:${id}`);
  }

  #unseal<T extends SealedClaims>(
    cookies: string | undefined,
    names: readonly string[],
    aud: string,
  ): Promise<T | undefined> {
    const pairs = cookies?.split(/; */) ?? [];
    const parts = names.map((name) => pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1) ?? "");
    return unseal<T>(this.#options.key, parts.join(""), { aud, now: this.#options.clock.now() });
  }

  #name(prefix = "__Host-"): string {
    return this.#options.secure ? `${prefix}krt-console` : `krt-console-${this.#options.port()}`;
  }

  /** The prefix `__Host-` would require `Path=/`. */
  #overflowNames(kind: Overflow): string[] {
    return overflowIndexes.map((index) => `${this.#name("__Secure-")}-${kind}-${index}`);
  }

  #attributes(expiresAt: number, sameSite: "Strict" | "Lax" = "Strict"): string {
    const { clock, secure } = this.#options;
    const seconds = Math.max(0, Math.ceil((expiresAt - clock.now()) / 1000));
    return `SameSite=${sameSite}; Max-Age=${seconds}${secure ? "; Secure" : ""}`;
  }
}

const identityOf = ({ id, user, exp }: Claims): LoginIdentity => ({ id, user, expiresAt: exp * 1000 });

function packToken(secret: string): Pick<Claims, "secret" | "jwt"> {
  const [header = "", payload = "", signature = ""] = secret.split(".");
  const packed = { jwt: [header, Buffer.from(payload, "base64url").toString(), signature] as const };
  // The signature covers the exact bytes, so any token that does not survive the round trip is stored as it is.
  return unpackToken(packed) === secret ? packed : { secret };
}

function unpackToken({ secret, jwt }: Pick<Claims, "secret" | "jwt">): string | undefined {
  return jwt === undefined ? secret : `${jwt[0]}.${Buffer.from(jwt[1]).toString("base64url")}.${jwt[2]}`;
}
