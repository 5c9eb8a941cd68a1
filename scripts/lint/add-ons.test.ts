import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { addOns, assembly, checkAddOns } from "./add-ons.ts";

const core = "controllers/scheduler/example.ts";
const batchImport = 'import { a } from "#controllers/batch/controller.ts";';

test.each([
  [batchImport, "batches add-on (controllers/batch/controller.ts)"],
  ['import type { A } from "../function/index.ts";', "functions add-on (controllers/function/index.ts)"],
  ['export { a } from "#sdk/sessions/open.ts";', "sessions add-on (sdk/typescript/sessions/open.ts)"],
  ['await import("#workflows/github/expression.ts");', "github add-on (workflows/github/expression.ts)"],
])("rejects %s in the core", (source, message) => {
  expect(checkAddOns(core, `\n${source}`)).toEqual([
    { file: core, line: 2, message: expect.stringContaining(message) },
  ]);
});

test.each([
  ["the API", core, 'import { Batch } from "#api/kinds/batch.ts";'],
  ["a core file with a similar name", core, 'import { a } from "#workflows/expressions/functions.ts";'],
  ["a comment", core, `// ${batchImport}`],
  ["an assembly file", "add-ons/index.ts", batchImport],
  ["another add-on", "controllers/function/example.ts", batchImport],
  ["a test", "controllers/scheduler/example.test.ts", batchImport],
])("allows %s", (_, file, source) => {
  expect(checkAddOns(file, source)).toEqual([]);
});

test("every listed path exists", () => {
  const paths = Object.values(addOns).flat();
  expect(paths.filter((path) => globSync(`${path}*`).length === 0)).toEqual([]);
});

test("every assembly file imports an add-on", () => {
  const unused = assembly.filter((file) => checkAddOns(`${file}.unlisted.ts`, readFileSync(file, "utf8")).length === 0);
  expect(unused).toEqual([]);
});
