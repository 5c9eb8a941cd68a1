import { expect, test } from "vitest";
import { validateCreate } from "./index.ts";

test("a Run shares nothing without a workspace", () => {
  const run = {
    metadata: { name: "a", uid: "u" },
    spec: { runtime: "bash", mode: { task: { args: ["true"], shared: {} } } },
  };
  expect(validateCreate("Run", run)).toMatchObject([{ path: "spec.workspace" }]);
});

test("a chunk of a Batch cannot use caches", () => {
  const task = { args: ["true"], cache: { scopes: ["a"] }, chunk: {} };
  const run = { metadata: { name: "a", uid: "u" }, spec: { runtime: "bash", mode: { task } } };
  expect(validateCreate("Run", run)).toContainEqual(expect.objectContaining({ path: "spec.mode.task.cache" }));
});

test("a session needs a workspace for shared and install", () => {
  const spec = { runtime: "bash", mode: { session: { shared: {} } }, install: { language: "python" } };
  const run = { metadata: { name: "a", uid: "u" }, spec };
  expect(validateCreate("Run", run)).toMatchObject([{ path: "spec.workspace" }, { path: "spec.install" }]);
});
