import { tryOrUndefined } from "./fallback.ts";

/**
 * Byte order marks, which identify a file's encoding. PowerShell writes UTF-16 with a mark, and YAML requires support
 * for it.
 */
const marks: readonly (readonly [encoding: string, bytes: readonly number[]])[] = [
  // This mark starts like the UTF-16 mark, and no decoder supports the encoding.
  ["utf-32le", [0xff, 0xfe, 0, 0]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
];

/** Decodes a file as UTF-8, or as UTF-16 with a byte order mark. Returns undefined if it is neither. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const [encoding = "utf-8"] = marks.find(([, mark]) => mark.every((byte, index) => bytes[index] === byte)) ?? [];
  return tryOrUndefined(() => new TextDecoder(encoding, { fatal: true }).decode(bytes));
}
