import { expect, test } from "vitest";
import type { CodeTable } from "#api/sessions/code.ts";
import { ResultBuilder } from "./results.ts";

const end = { type: "result", isLastValue: true } as const;
const deep = "[".repeat(10_000) + "]".repeat(10_000);

test.each([
  ["keeps its numbers", "[9007199254740993,\n1.0, 1e400]", "[9007199254740993, 1.0, 1e400]"],
  ["cannot add fields", '1,"type":"error"', String.raw`"1,\"type\":\"error\""`],
  ["becomes a string if it is nested too deeply", deep, `"${deep}"`],
])("the JSON of a result %s", (_, text, want) => {
  const builder = new ResultBuilder(() => {});
  builder.add({ type: "part", format: "application/json", text });
  expect(builder.finish(end)).toBe(`{"type":"result","is_main_result":true,"json":${want}}`);
});

test("a table keeps columns with equal names, reports omitted rows, and must be rectangular", () => {
  const finish = (table: CodeTable) => JSON.parse(new ResultBuilder(() => {}).finish({ ...end, table }));
  const table = { columns: ["a", "a"], index: [0], rows: [[1, 2]], totalRows: 5000 };
  expect(finish(table)).toMatchObject({ data: { a: [1], "a.1": [2] }, extra: { total_rows: 5000 } });
  expect(() => finish({ ...table, rows: [[]] })).toThrow("does not match its columns");
});
