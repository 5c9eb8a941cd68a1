import { expect, test } from "vitest";
import { encodeFrame, FrameReader, MalformedFrameError, maxHeadBytes } from "./frames.ts";

test("messages decode the same wherever their bytes are split", () => {
  const bytes = Buffer.concat([encodeFrame({ a: "ä" }, Buffer.from("body")), encodeFrame({})]);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const reader = new FrameReader(4);
    expect([...reader.push(bytes.subarray(0, cut)), ...reader.push(bytes.subarray(cut))]).toEqual([
      { head: { a: "ä" }, body: Buffer.from("body") },
      { head: {}, body: Buffer.alloc(0) },
    ]);
  }
});

test.each([
  ["a head that is a list", encodeFrame([])],
  ["a head that is no JSON", encodeFrame({}).fill("x", 8)],
  ["the length of too large a head", encodeFrame({ a: "x".repeat(maxHeadBytes) }).subarray(0, 8)],
  ["the length of too large a body", encodeFrame({}, Buffer.alloc(5)).subarray(0, 8)],
])("rejects %s", (_, bytes) => {
  expect(() => new FrameReader(4).push(bytes)).toThrow(MalformedFrameError);
});
