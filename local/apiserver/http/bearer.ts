import { createHash, timingSafeEqual } from "node:crypto";

/** Checks whether an Authorization header contains the token. It compares digests, so that timing reveals nothing. */
export function bearerCheck(token: string): (authorization: string | undefined) => boolean {
  const digest = (text: string) => createHash("sha256").update(text).digest();
  const expected = digest(`Bearer ${token}`);
  return (authorization) => timingSafeEqual(digest(authorization ?? ""), expected);
}
