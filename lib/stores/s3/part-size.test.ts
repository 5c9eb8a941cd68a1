import { expect, test } from "vitest";
import { partBytesOf } from "./part-size.ts";

const mebibyte = 2 ** 20;
const gibibyte = 2 ** 30;

test.each([6, 48, 49, 128])("%d GiB fit into the 10,000 parts that S3 allows", (size) => {
  const maxBytes = size * gibibyte;
  expect(partBytesOf({}, { maxBytes }) * 10_000).toBeGreaterThanOrEqual(maxBytes);
});

test("parts use no more memory than the size requires, unless the Runtime configures larger parts", () => {
  expect(partBytesOf({}, { maxBytes: 128 * gibibyte, expectedBytes: 48 * gibibyte })).toBe(5 * mebibyte);
  expect(partBytesOf({}, { maxBytes: Number.POSITIVE_INFINITY })).toBe(16 * mebibyte);
  expect(partBytesOf({ uploadPartSize: 64 * mebibyte }, { maxBytes: 128 * gibibyte })).toBe(64 * mebibyte);
});
