import { hash, randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { minThreadedBytes, openDigest } from "./digest.ts";
import { stream } from "./testing/streams.ts";

const mebibyte = 2 ** 20;

async function digestOf(content: Buffer, chunkBytes: number): Promise<string> {
  const digest = await openDigest(minThreadedBytes);
  try {
    for await (const chunk of stream(content, chunkBytes)) await digest.update(chunk);
    return await digest.finish();
  } finally {
    digest.close();
  }
}

test.each([
  [0, 1],
  [4 * mebibyte, mebibyte],
  [9 * mebibyte + 1, 70_001],
  [9 * mebibyte + 1, 9 * mebibyte],
])("concurrent transfers of %d bytes in chunks of %d get their own digests", async (sizeBytes, chunkBytes) => {
  const contents = [randomBytes(sizeBytes), randomBytes(sizeBytes)];
  const digests = await Promise.all(contents.map((content) => digestOf(content, chunkBytes)));
  expect(digests).toEqual(contents.map((content) => `sha256:${hash("sha256", content)}`));
});

test("a digest fails instead of waiting for a thread that has exited", async () => {
  const digest = await openDigest(minThreadedBytes);
  digest.close();
  await expect(digest.update(Buffer.alloc(4 * minThreadedBytes))).rejects.toThrow("has exited");
});
