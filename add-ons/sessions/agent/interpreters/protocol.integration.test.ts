import fc from "fast-check";
import { expect, test } from "vitest";
import { type InterpreterMessage, MessageReader, maxMessageBytes, ProtocolError } from "./protocol.ts";

const frame = (text: string, flag = ".") => `\x1emark${flag}${text}\n`;

/** Reads the chunks, and joins adjacent text. */
function read(chunks: readonly (string | Buffer)[]): (InterpreterMessage | string)[] {
  const reader = new MessageReader("stdout", "mark");
  const messages: (InterpreterMessage | string)[] = [];
  for (const message of chunks.flatMap((chunk) => [...reader.read(Buffer.from(chunk))])) {
    if (message.type !== "text") messages.push(message);
    else messages.push(typeof messages.at(-1) === "string" ? `${messages.pop()}${message.text}` : message.text);
  }

  return messages;
}

test("text and messages are separated, wherever the stream is split", () => {
  const part = '{"type":"part","format":"text/plain","text":"é"}';
  const bytes = Buffer.from(
    `größe \x1ema\n${frame(part.slice(0, 9), "+")}between${frame(part.slice(9))}no newline${frame('{"type":"done"}')}`,
  );
  fc.assert(
    fc.property(fc.array(fc.nat(bytes.length)), (cuts) => {
      const ends = [...cuts.sort((a, b) => a - b), bytes.length];
      const chunks = ends.map((end, index) => bytes.subarray(ends[index - 1] ?? 0, end));
      expect(read(chunks)).toEqual(["größe \x1ema\nbetween", JSON.parse(part), "no newline", { type: "done" }]);
    }),
  );
});

const table = (rows: string) =>
  frame(`{"type":"result","isLastValue":true,"table":{"columns":[],"index":[],"totalRows":0,"rows":${rows}}}`);

test.each<[string, readonly string[], RegExp]>([
  ["is not JSON", [frame("{")], /not JSON/],
  ["has an unknown type", [frame('{"type":"constructor"}')], /type is unknown/],
  ["has a format that is not a media type", [frame('{"type":"part","format":"__proto__","text":""}')], /^format:/],
  ["has a nested cell", [table("[[[1]]]")], /^table.rows\[0\]\[0\]:/],
  ["is nested deeply", [table(`${"[".repeat(100_000)}${"]".repeat(100_000)}`)], /nested|^table.rows/],
  ["never ends", ["\x1emark.", "x".repeat(maxMessageBytes)], /larger than/],
  ["has too many frames", Array(200).fill(frame("x".repeat(4000), "+")), /larger than/],
  ["grows when it is encoded again", [table(`[[${Array(50_000).fill("1e20")}]]`)], /larger than/],
])("a message that %s is rejected", (_, chunks, message) => {
  expect(() => read(chunks)).toThrow(ProtocolError);
  expect(() => read(chunks)).toThrow(message);
});
