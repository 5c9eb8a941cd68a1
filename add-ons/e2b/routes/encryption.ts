/** Encrypts values that the gateway stores in Runs and tokens, where other people can read them. */
import { createCipheriv, createDecipheriv, createHmac, type KeyObject } from "node:crypto";

const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const authTagLength = 16;

const derive = (key: KeyObject, ...parts: readonly string[]): Buffer =>
  createHmac("sha256", key)
    .update(JSON.stringify(["kruntimes e2b encryption v1", ...parts]))
    .digest();

/**
 * The nonce is derived from the text, so that all replicas issue the same token to a user.
 *
 * @param scope what the text belongs to. The result cannot be decrypted in another scope.
 */
export function encrypt(key: KeyObject, scope: string, text: string): string {
  const nonce = derive(key, "nonce", scope, text).subarray(0, nonceBytes);
  const cipher = createCipheriv(algorithm, derive(key, "key", scope), nonce, { authTagLength });
  return Buffer.concat([nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString("base64url");
}

/** Returns undefined if the value was modified, or has another key or scope. */
export function decrypt(key: KeyObject, scope: string, encrypted: string): string | undefined {
  const bytes = Buffer.from(encrypted, "base64url");
  try {
    const cipher = createDecipheriv(algorithm, derive(key, "key", scope), bytes.subarray(0, nonceBytes), {
      authTagLength,
    });
    cipher.setAuthTag(bytes.subarray(-authTagLength));
    return Buffer.concat([cipher.update(bytes.subarray(nonceBytes, -authTagLength)), cipher.final()]).toString();
  } catch {
    return undefined;
  }
}
