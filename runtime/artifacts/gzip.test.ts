import { createHash } from "node:crypto";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { readAll } from "#files/bytes.ts";
import { stream } from "#stores/testing/streams.ts";
import { gzip } from "./gzip.ts";

const mebibyte = 2 ** 20;
const noise = createHash("shake128", { outputLength: mebibyte }).digest();
const text = Buffer.alloc(mebibyte, "a line of a build log\n");

test.each([
  ["nothing", [], 30],
  ["text", [text, text], mebibyte / 10],
  ["mixed data", [noise, text, noise, text, text.subarray(7)], 2.1 * mebibyte],
])("%s is compressed to the same valid stream, however it arrives", async (_, parts, maxBytes) => {
  const input = Buffer.concat(parts);
  const packed = await readAll(gzip(stream(input, 70_001)));
  expect(gunzipSync(packed).equals(input)).toBe(true);
  expect(packed.length).toBeLessThan(maxBytes);
  expect(Buffer.compare(await readAll(gzip(stream(input, 3 * mebibyte))), packed)).toBe(0);
});
