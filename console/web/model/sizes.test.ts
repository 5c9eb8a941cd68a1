import { expect, test } from "vitest";
import { sizeOf } from "./sizes.ts";

test.each([
  [0, "0 B"],
  [1023, "1023 B"],
  [1536, "1.5 KiB"],
  [200 * 1024 ** 2, "200 MiB"],
])("%i bytes is formatted as %s", (bytes, text) => {
  expect(sizeOf(bytes)).toBe(text);
});
