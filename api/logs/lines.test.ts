import fc from "fast-check";
import { expect, test } from "vitest";
import { dataViewOf, jsonBytes } from "#util/json-bytes.ts";
import { encodeRecords, type RecordBlock, recordsIn } from "./lines.ts";
import { encodeRecord, maxLineBytes, maxMessageBytes } from "./record.ts";
import { recordsOf } from "./record-line.ts";

const head = { run: "u", attempt: 1, seq: 7, time: "t", stream: "stdout" } as const;

function blockOf(lines: readonly string[]): RecordBlock {
  const text = Buffer.from(lines.join("\n"));
  return { ...head, text, end: 1000 + text.length + 1 };
}

const line = fc
  .oneof(
    fc.string({ unit: "binary-ascii", maxLength: 40 }),
    fc.string({ unit: "binary", maxLength: 40 }),
    fc
      .tuple(fc.constantFrom("x", '"', "ä"), fc.nat(maxMessageBytes >> 1))
      .map(([character, count]) => character.repeat(count)),
  )
  .map((text) => text.replaceAll("\n", ""));

test("a block is printed and read back exactly like its individual records", () => {
  fc.assert(
    fc.property(fc.array(line, { minLength: 1, maxLength: 12 }), (lines) => {
      const records = recordsIn(blockOf(lines));
      expect(records.map(({ message }) => message)).toEqual(lines);
      const printed = encodeRecords([blockOf(lines)]).map(String);
      expect(printed).toEqual(encodeRecords(records).map(String));
      expect(printed.flatMap(recordsOf)).toEqual(records);
      for (const text of printed) expect(Buffer.byteLength(text)).toBeLessThanOrEqual(maxLineBytes);
    }),
  );
});

test("each character is encoded as in JSON, at any position in a four-byte word", () => {
  const characters = Array.from({ length: 0x180 }, (_, code) => String.fromCharCode(code));
  for (const character of characters.filter((character) => character !== "\n")) {
    for (const before of ["", "!", "##", "]]]"]) {
      const message = `${before}${character} !#]`;
      const block = blockOf([message]);
      expect(encodeRecords([block]).join("")).toBe(encodeRecord({ ...head, message, end: block.end }));
      expect(jsonBytes(dataViewOf(block.text))).toBe(Buffer.byteLength(JSON.stringify(message)) - 2);
    }
  }
});

test.each([maxLineBytes, 10 * maxLineBytes])("a line of %i bytes is rejected and leaves no partial output", (bytes) => {
  expect(() => encodeRecords([blockOf(["a", "x".repeat(bytes)])])).toThrow(RangeError);
  expect(encodeRecords([blockOf(["b"])]).join("")).toBe(encodeRecord({ ...head, message: "b", end: 1002 }));
});
