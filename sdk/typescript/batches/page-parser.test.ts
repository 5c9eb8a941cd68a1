import fc from "fast-check";
import { expect, test } from "vitest";
import { pageParser } from "./page-parser.ts";

const rest = { cursor: "7.2", more: true, done: false };
const pageOf = (lines: readonly string[]) => ({ results: lines.map((line) => `${line}\n`).join(""), ...rest });
const bytesOf = (page: object, indent?: number) => Buffer.from(JSON.stringify(page, undefined, indent));

/** Output that resembles the end of a result or a page, and characters of several bytes. */
const fragments = ["}", "\n", "\\", "n", "}\\n", '","cursor":"', '}\n{"index":0}\n', "é", "😀", "x".repeat(3000)];
const output = fc.array(fc.constantFrom(...fragments), { maxLength: 12 }).map((parts) => parts.join(""));
const lines = fc
  .array(output, { minLength: 1, maxLength: 40 })
  .map((outputs) => outputs.map((stdout, index) => JSON.stringify({ index, stdout })));

test("pages of any size yield their results unchanged, whatever the items printed", () => {
  fc.assert(
    fc.property(fc.array(lines, { maxLength: 4 }), (pages) => {
      const parse = pageParser();
      for (const page of pages) {
        const parsed = parse(bytesOf(pageOf(page)));
        expect({ ...parsed, lines: [...(parsed.lines ?? [])] }).toEqual({ ...rest, lines: page });
      }
    }),
  );
});

test("an empty page has no lines", () => {
  expect(pageParser()(bytesOf(pageOf([])))).toEqual({ ...rest, lines: undefined });
});

test.each([
  ["indented", bytesOf(pageOf(['{"index":0}']), 2)],
  ["reordered", bytesOf({ ...rest, ...pageOf(['{"index":0}']) })],
  [
    "escaped differently",
    Buffer.from(
      bytesOf(pageOf(['{"index":0}']))
        .toString()
        .replace("\\n", "\\u000a"),
    ),
  ],
])("a page that was %s has the same results", (_, body) => {
  expect(pageParser()(body)).toEqual({ ...rest, lines: ['{"index":0}'] });
});

test("a page that is cut off anywhere is rejected", () => {
  const body = bytesOf(pageOf(['{"index":0}', '{"index":1}']));
  for (let length = 0; length < body.length; length++) {
    expect(() => pageParser()(body.subarray(0, length))).toThrow(SyntaxError);
  }
});
