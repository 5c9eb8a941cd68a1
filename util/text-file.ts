import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { tryOrUndefined } from "./fallback.ts";

/**
 * Returns undefined if the bytes are not valid in their encoding. A byte order mark overrides the given encoding.
 * PowerShell writes UTF-16 with a mark, and YAML requires support for it.
 */
export const decodeText = (bytes: Uint8Array, encoding = "utf-8"): string | undefined =>
  tryOrUndefined(() => new TextDecoder(getBOMEncoding(bytes) ?? encoding, { fatal: true }).decode(bytes));
