import { expect, test } from "vitest";
import { checkAddOns } from "./add-ons.ts";

const batchImport = 'import { a } from "#add-ons/batches/controller/plan.ts";';

test.each([
  ["local/example.ts", batchImport, "batches add-on (add-ons/batches/controller/plan.ts)"],
  ["add-ons/e2b/example.ts", 'import type { A } from "../sessions/local.ts";', "sessions add-on"],
  ["add-ons/local.ts", 'export { a } from "./functions/local.ts";', "functions add-on"],
  ["console/server/example.ts", 'await import("#add-ons/github/expression.ts");', "github add-on"],
])("%s may not contain %s", (file, source, message) => {
  expect(checkAddOns(file, `\n${source}`)).toEqual([{ file, line: 2, message: expect.stringContaining(message) }]);
});

test.each([
  ["the API", "local/example.ts", 'import { Batch } from "#api/kinds/batch.ts";'],
  ["the loader", "local/example.ts", 'import { loadAddOns } from "#add-ons/index.ts";'],
  ["a comment", "local/example.ts", `// ${batchImport}`],
  ["the list of add-ons", "add-ons/index.ts", batchImport],
  ["the same add-on", "add-ons/batches/example.ts", batchImport],
  ["krt", "cli/batches/example.ts", batchImport],
  ["a test", "local/example.test.ts", batchImport],
])("allows %s", (_, file, source) => {
  expect(checkAddOns(file, source)).toEqual([]);
});
