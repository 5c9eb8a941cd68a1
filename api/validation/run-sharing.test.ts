import { expect, test } from "vitest";
import { validateCreate } from "./index.ts";

test("a Run shares nothing without a workspace", () => {
  const run = {
    metadata: { name: "a", uid: "u" },
    spec: { runtime: "bash", mode: { task: { args: ["true"], shared: {} } } },
  };
  expect(validateCreate("Run", run)).toMatchObject([{ path: "spec.workspace" }]);
});
