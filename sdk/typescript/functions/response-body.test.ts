import { expect, test } from "vitest";
import { framingHeader } from "#api/functions/stream.ts";
import { IncompleteResponseError, responseBody } from "./response-body.ts";
import { callWithValue } from "./values.ts";

async function* byteByByte(text: string, error?: Error) {
  for (const byte of Buffer.from(text, "latin1")) yield Buffer.of(byte);
  if (error) throw error;
}

const read = async (headers: Record<string, string>, body: AsyncIterable<Uint8Array>) =>
  Buffer.concat(await Array.fromAsync(responseBody("f", { code: 200, headers, body }, undefined))).toString();
const framed = { [framingHeader]: "1" };

test("frames may be split anywhere", async () => {
  expect(await read(framed, byteByByte("\0\0\0\0\x02ab\0\0\0\0\x01c\x01\0\0\0\0"))).toBe("abc");
});

test("a response that a proxy ends early, or that breaks off without frames, is incomplete", async () => {
  await expect(read(framed, byteByByte("\0\0\0\0\x02ab"))).rejects.toThrow(IncompleteResponseError);
  await expect(read({}, byteByByte("ab", new Error("closed")))).rejects.toThrow(IncompleteResponseError);
});

test("text is decoded with the charset of the response", async () => {
  const headers = { "content-type": "text/plain; charset=iso-8859-1" };
  const send = async () => ({ code: 200, headers, body: byteByByte("café") });
  expect(await callWithValue({ send }, { namespace: "n", name: "f" }, undefined)).toBe("café");
});
