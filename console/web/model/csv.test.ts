import { expect, test } from "vitest";
import { maxColumns, maxRows, parseCsv } from "./csv.ts";

const cells = (text: string, isPartial = false) => parseCsv(text, isPartial).rows.map((row) => row.join("|"));

test.each([
  ["", []],
  ["a,b\r\n1,2\r\n\r\n", ["a|b", "1|2"]],
  ["a,b\n,\n1,", ["a|b", "|", "1|"]],
  ['a,b\n"x, ""y""","two\nlines"\n', ["a|b", 'x, "y"|two\nlines']],
  ['"a,b,c";d\n1,5;2\n', ["a,b,c|d", "1,5|2"]],
  ["a\tb\n1,5\t2\n", ["a|b", "1,5|2"]],
  ['a,b\n5" disk,"open\n', ["a|b", '5" disk|"open']],
])("%j has the rows %j", (text, rows) => {
  expect(cells(text)).toEqual(rows);
});

test("the start of a file does not show a row that was cut off", () => {
  expect(cells("a,b\n1,2\n3,40", true)).toEqual(["a|b", "1|2"]);
});

test.each([0, 1])("a table with %i rows and columns beyond the limits reports what is missing", (extra) => {
  const row = `${Array(maxColumns + extra).fill("x")}\n`;
  const { rows, ...more } = parseCsv(row.repeat(1 + maxRows + extra), false);
  expect(rows.map(({ length }) => length)).toEqual(Array(1 + maxRows).fill(maxColumns));
  expect(more).toEqual({ hasMoreRows: extra > 0, hasMoreColumns: extra > 0 });
});
