/**
 * The credentials for one sandbox. They are signed with a key that all replicas share, so no replica stores them. A
 * token only identifies its user: each request is still checked against that user's RBAC permissions.
 */

import { createHmac, hash, type KeyObject } from "node:crypto";
import { isSameSecret } from "#gateway/same-secret.ts";
import { type Requester, readRequester } from "#kube/requester.ts";
import { decrypt, encrypt } from "./encryption.ts";
import { httpError } from "./errors.ts";

/**
 * An `access` token opens the whole sandbox. A `traffic` token opens its ports, and manages the interpreter's contexts.
 */
export type TokenKind = "access" | "traffic";

/**
 * Encodes a user. The authorizers of AKS and GKE need `extra`, which can contain credentials. It is encrypted, because
 * the Run stores the subject of its creator, and users share traffic tokens.
 */
export function subjectOf(key: KeyObject, { username, groups = [], uid, extra }: Requester): string {
  const attributes = (uid ?? extra) && encrypt(key, `user ${username}`, JSON.stringify({ uid, extra }));
  return Buffer.from(JSON.stringify({ username, groups, attributes })).toString("base64url");
}

/** Returns undefined if the subject is damaged, or was encrypted with another key. */
export function readSubject(key: KeyObject, subject: string): Requester | undefined {
  try {
    const { username, groups, attributes } = JSON.parse(Buffer.from(subject, "base64url").toString());
    const json = attributes === undefined ? "{}" : decrypt(key, `user ${username}`, attributes);
    return json === undefined ? undefined : readRequester({ ...JSON.parse(json), username, groups });
  } catch {
    return undefined; // anyone who can edit a Run can damage the subject of its creator
  }
}

export const sign = (key: KeyObject, ...parts: readonly string[]): string =>
  createHmac("sha256", key)
    .update(JSON.stringify(["kruntimes e2b v1", ...parts]))
    .digest("hex");

export const issueToken = (key: KeyObject, kind: TokenKind, sandboxId: string, subject: string): string =>
  `${subject}.${sign(key, kind, sandboxId, subject)}`;

/** Returns the user of a valid token. */
export function userOf(key: KeyObject, kind: TokenKind, sandboxId: string, token = ""): Requester | undefined {
  const [subject = ""] = token.split(".");
  if (!isSameSecret(token, issueToken(key, kind, sandboxId, subject))) return undefined;
  return readSubject(key, subject);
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
  if (!isSameSecret(query.get("signature") ?? "", `v1_${hash("sha256", signed, "base64").replace(/=+$/, "")}`)) {
    throw httpError(401, "the URL's signature is not valid; only the user who created the sandbox can sign its URLs");
  }

  if (expiration.some((seconds) => !(now < Number(seconds) * 1000))) {
    throw httpError(401, "signature is already expired");
  }
}
