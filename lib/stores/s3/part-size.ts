import type { PutOptions } from "#stores/port.ts";
import type { BucketSpec } from "./descriptor.ts";

const mebibyte = 1024 * 1024;
/** The limits of S3. */
const maxParts = 10_000;
const minPartBytes = 5 * mebibyte;
/** Parts are held in memory. This size allows 156 GiB, which is more than an artifact can have. */
const maxChosenPartBytes = 16 * mebibyte;

/** Returns the configured part size, or a larger size if the upload could otherwise need too many parts. */
export function partBytesOf(
  { uploadPartSize = minPartBytes }: Pick<BucketSpec, "uploadPartSize">,
  { maxBytes, expectedBytes = maxBytes }: PutOptions,
): number {
  const needed = Math.ceil(expectedBytes / maxParts / mebibyte) * mebibyte;
  return Math.max(uploadPartSize, Math.min(needed, maxChosenPartBytes));
}
