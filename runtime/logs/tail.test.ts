import { expect, test } from "vitest";
import { Tail } from "./tail.ts";

test.each([
  ["all that fits", ["one\n", "two\n"], "one\ntwo"],
  ["no half line, of one piece", ["a long line\nend"], "end"],
  ["no half line, of several pieces", ["first\n", "second"], "second"],
  ["half a line where there is no other", ["0123456789"], "23456789"],
  ["no half character", ["äääää!"], "äää!"],
])("the end of a stream is %s", (_, pieces, text) => {
  const tail = new Tail(8);
  for (const piece of pieces) tail.push(Buffer.from(piece));
  expect(tail.text()).toBe(text);
});
