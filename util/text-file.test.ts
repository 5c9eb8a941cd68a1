import { expect, test } from "vitest";
import { decodeText } from "./text-file.ts";

const marked = "\uFEFFä: 1";

test.each([
  ["UTF-8 with its mark", Buffer.from(marked), "ä: 1"],
  ["UTF-16 of Windows", Buffer.from(marked, "utf16le"), "ä: 1"],
  ["UTF-16 the other way round", Buffer.from(marked, "utf16le").swap16(), "ä: 1"],
  ["Latin-1", Buffer.from("ä: 1", "latin1"), undefined],
])("%s", (_, bytes, text) => {
  expect(decodeText(bytes)).toBe(text);
});
