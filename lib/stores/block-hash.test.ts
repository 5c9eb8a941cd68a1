import { hash, randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { BlockHash } from "./block-hash.ts";

const mebibyte = 1024 * 1024;

test.each([
  [0, 1],
  [mebibyte, mebibyte],
  [6 * mebibyte + 5, 65_000],
  [6 * mebibyte + 5, 4 * mebibyte + 1],
])("the digest of %i bytes in chunks of %i has the stored format", async (size, chunkBytes) => {
  const bytes = randomBytes(size);
  const actual = new BlockHash();
  for (let at = 0; at < size; at += chunkBytes) await actual.update(bytes.subarray(at, at + chunkBytes));
  const blocks: Buffer[] = [];
  for (let at = 0; at <= size; at += mebibyte) blocks.push(hash("sha512", bytes.subarray(at, at + mebibyte), "buffer"));
  expect(await actual.digest("hex")).toBe(hash("sha256", Buffer.concat(blocks)));
});
