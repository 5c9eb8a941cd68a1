/**
 * The credentials for one sandbox. They are signed with a key that all replicas share, so no replica stores them. A token only
 * identifies its user: each request is still checked against that user's RBAC permissions.
 */
import { createHmac, hash, type KeyObject, timingSafeEqual } from "node:crypto";
import { type Requester, readRequester } from "#kube/requester.ts";
import { httpError } from "./errors.ts";

/** An `access` token opens the whole sandbox. A `traffic` token opens its ports, and manages the interpreter's contexts. */
export type TokenKind = "access" | "traffic";

/** Encodes a user. It omits what differs between two Kubernetes tokens of the user, so that a sandbox's tokens stay the same. */
export const subjectOf = ({ username, groups = [] }: Requester): string =>
  Buffer.from(JSON.stringify({ username, groups })).toString("base64url");

export const sign = (key: KeyObject, ...parts: readonly string[]): string =>
  createHmac("sha256", key)
    .update(JSON.stringify(["kruntimes e2b v1", ...parts]))
    .digest("hex");

export const issueToken = (key: KeyObject, kind: TokenKind, sandboxId: string, subject: string): string =>
  `${subject}.${sign(key, kind, sandboxId, subject)}`;

const isSame = (one: string, other: string): boolean =>
  timingSafeEqual(hash("sha256", one, "buffer"), hash("sha256", other, "buffer"));

/** Returns the user of a valid token. */
export function userOf(key: KeyObject, kind: TokenKind, sandboxId: string, token = ""): Requester | undefined {
  const [subject = ""] = token.split(".");
  if (!isSame(token, issueToken(key, kind, sandboxId, subject))) return undefined;
  return readRequester(JSON.parse(Buffer.from(subject, "base64url").toString()));
}

/**
 * Verifies a URL that an SDK has signed with an access token.
 *
 * @param now milliseconds since the epoch
 * @throws StatusError 401
 */
export function checkSignedUrl(token: string, operation: "read" | "write", query: URLSearchParams, now: number): void {
  const expiration = query.getAll("signature_expiration").slice(0, 1);
  const signed = [query.get("path") ?? "", operation, query.get("username") ?? "", token, ...expiration].join(":");
  if (!isSame(query.get("signature") ?? "", `v1_${hash("sha256", signed, "base64").replace(/=+$/, "")}`)) {
    throw httpError(401, "the URL's signature is not valid; only the user who created the sandbox can sign its URLs");
  }
  if (expiration.some((seconds) => !(now < Number(seconds) * 1000))) {
    throw httpError(401, "signature is already expired");
  }
}
