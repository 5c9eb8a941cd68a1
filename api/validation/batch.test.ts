import { expect, test } from "vitest";
import type { Batch, BatchSpec } from "../kinds/batch.ts";
import { validateCreate, validateUpdate } from "./index.ts";

const batch = (spec: Partial<BatchSpec>): Batch => ({
  metadata: { uid: "uid", name: "a" },
  spec: { runtime: "bash", completions: 1, ...spec },
});

const args = ["env", "python3", "-c", "print('{}')"];

test.each([
  ["python3", "-W", "ignore", "-c", "print('{}')"],
  ["python3", "-X", "utf8", "-c", "print('{}')"],
  ["node", "--require", "./setup.js", "-e", "console.log('{}')"],
  ["bash", "-O", "extglob", "-c", "echo {}"],
])("the value of an option does not hide the code: %s %s", (...args) => {
  expect(validateCreate("Batch", batch({ args }))).toMatchObject([{ path: "spec.args" }]);
});

test("a new Batch cannot have {} inside the code of an interpreter", () => {
  expect(validateCreate("Batch", batch({ args }))).toMatchObject([
    { path: "spec.args", message: expect.stringContaining("{} is inside the code of python3 -c") },
  ]);
});

test.each<Partial<BatchSpec>>([
  { args: ["sh", "-c", 'echo "$1"', "sh", "{}"] },
  { args: ["sh", "-c", "{}"] },
  { args, source: { inline: 'echo "$@"' } },
])("%j is accepted", (spec) => {
  expect(validateCreate("Batch", batch(spec))).toEqual([]);
});

test("a stored Batch with {} inside its code can be retried and cancelled", () => {
  expect(validateUpdate("Batch", batch({ args }), batch({ args, attempts: 2, cancel: true }))).toEqual([]);
});
