import type { TreeEntry } from "#files/trees.ts";
import { header } from "#runtime/artifacts/pack.ts";

export const blockBytes = 512;
const maxPlainNameBytes = 99;
/** The largest size or time that fits in eleven octal digits. */
const maxPlainNumber = 8 ** 11 - 1;
const types = { File: "File", Directory: "Directory", Symlink: "SymbolicLink" } as const;

const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, "0")}\0`;

/**
 * Returns the header blocks of an entry. Most entries fit in the oldest tar format, which is written directly, because the `tar`
 * package takes longer to encode a header than the kernel takes to read a small file.
 */
export function tarHeader({ path, kind, mode, sizeBytes: size, modifiedAt }: TreeEntry, linkpath?: string): Buffer {
  const seconds = Math.max(0, Math.floor(modifiedAt / 1000));
  if (kind === "Symlink" || Buffer.byteLength(path) > maxPlainNameBytes || Math.max(size, seconds) > maxPlainNumber) {
    return header({ path, type: types[kind], linkpath, mode, size, modifiedAt });
  }
  const block = Buffer.allocUnsafe(blockBytes).fill(0);
  block.write(path);
  // The mode, user, group, size, time, checksum and type. The checksum is computed as if its own field held spaces.
  const numbers = octal(mode, 7) + octal(0, 7) + octal(0, 7) + octal(size, 11) + octal(seconds, 11);
  const end = 100 + block.write(`${numbers}        ${kind === "File" ? 0 : 5}`, 100, "latin1");
  let checksum = 0;
  for (let at = 0; at < end; at++) checksum += block[at] ?? 0;
  block.write(octal(checksum, 6), 148, "latin1");
  return block;
}
