import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { ProcessInput } from "./process-input.ts";

test("calls that are repeated while the program reads nothing share one write", async () => {
  const stdin = new PassThrough({ highWaterMark: 1 });
  const input = new ProcessInput(stdin);
  const first = input.take(0, Buffer.from("abc"), false);
  const last = input.take(3, Buffer.from("def"), true);
  expect(input.take(0, Buffer.from("abc"), false)).toBe(first);
  expect(await Promise.all([text(stdin), first, last])).toEqual(["abcdef", 3, 6]);
});
