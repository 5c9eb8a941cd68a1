import fc from "fast-check";
import { expect, test } from "vitest";
import { fittedTableLines, tableLines } from "./table.ts";

const headers = ["NAME", "WORKFLOW", "PHASE", "REASON", "GATE", "WAITING", "PROGRESS", "AGE"];
const rows = [
  ["release-to-production-x7k2p", "release-to-production", "Running", "", "approve", "", "3/35", "5m"],
  ["ci-4bq9z", "ci", "Failed", "JobFailed", "", "", "35/35", "2h"],
];

test("a table that fits, or has no width limit, is unchanged", () => {
  expect(fittedTableLines(headers, rows, 200)).toEqual(tableLines(headers, rows));
  expect(fittedTableLines(headers, rows)).toEqual(tableLines(headers, rows));
});

test("at 80 columns, empty and redundant columns are omitted, and names stay whole", () => {
  expect(fittedTableLines(headers, rows, 80)).toEqual([
    "NAME                         PHASE    REASON     GATE     PROGRESS  AGE",
    "release-to-production-x7k2p  Running             approve  3/35      5m",
    "ci-4bq9z                     Failed   JobFailed           35/35     2h",
  ]);
});

test("no line wraps at 80 columns, and every valid name and phase stays whole", () => {
  const cell = (maxLength: number) => fc.stringMatching(new RegExp(`^[a-z]{0,${maxLength}}$`));
  const row = fc.tuple(
    fc.stringMatching(/^[a-z]{1,63}$/),
    cell(63),
    fc.constant("Succeeded"),
    ...Array(5).fill(cell(63)),
  );
  fc.assert(
    fc.property(fc.array(row, { minLength: 1, maxLength: 4 }), (cells) => {
      const lines = fittedTableLines(headers, cells as string[][], 80);
      expect(lines.filter((line) => line.length > 80)).toEqual([]);
      for (const [index, [name]] of cells.entries())
        expect(lines[index + 1]).toMatch(new RegExp(`^${name} .*Succeeded`));
    }),
  );
});

test("less useful columns are omitted before a title is shortened", () => {
  const row = ["nightly-sales-frbn6", "Running", "approve", "3m", "5m", "Sales of 2026-01-31 for the region eu"];
  expect(fittedTableLines(["NAME", "PHASE", "GATE", "WAITING", "AGE", "TITLE"], [row], 80)).toEqual([
    "NAME                 PHASE    GATE     TITLE",
    "nightly-sales-frbn6  Running  approve  Sales of 2026-01-31 for the region eu",
  ]);
});
