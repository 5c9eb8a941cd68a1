/** Byte order marks, which identify a file's encoding. PowerShell writes UTF-16 with a mark, and YAML requires support for it. */
const marks: readonly (readonly [encoding: string, bytes: readonly number[]])[] = [
  // It begins like UTF-16, and no decoder knows it.
  ["utf-32le", [0xff, 0xfe, 0, 0]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
];

/** The text of a file in UTF-8, or in UTF-16 with its mark; undefined when it is neither. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const [encoding = "utf-8"] = marks.find(([, mark]) => mark.every((byte, index) => bytes[index] === byte)) ?? [];
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
