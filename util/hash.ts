import { hash } from "node:crypto";
import { stableJson } from "./json.ts";

/** Returns the SHA-256 hash of a string, in hexadecimal. */
export function sha256(text: string): string {
  return hash("sha256", text);
}

/**
 * Returns the 32-bit FNV-1a hash of a string's UTF-8 bytes. It is stable and well distributed, but not
 * cryptographically secure.
 */
export function fnv1a32(text: string): number {
  let value = 0x811c9dc5;
  for (const byte of Buffer.from(text, "utf8")) value = Math.imul(value ^ byte, 0x01000193);
  return value >>> 0;
}

/**
 * Hashes a JSON value to eight hexadecimal characters (32 bits of SHA-256). Equal values have the same hash on every
 * machine and in every release. Callers check the owner of an object whose name contains the hash, so they detect a
 * collision and try another name.
 */
export function hash8(value: unknown): string {
  return sha256(stableJson(value)).slice(0, 8);
}
