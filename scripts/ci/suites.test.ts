import { expect, test } from "vitest";
import { affectedSuites } from "./suites.ts";

test.each([
  ["machines/run/machine.ts", ["model", "mutation", "upgrade"]],
  ["sdk/python/src/kruntimes/aio.py", ["local", "clients"]],
  ["test/extended/cluster/upgrade.test.ts", ["upgrade"]],
  ["LICENSE", []],
])("a change to %s selects %j", (path, suites) => {
  expect(affectedSuites([path])).toEqual(suites);
});

test.each([
  "lib/agent-link/agent-lease.ts",
  "runtime/proto/runtime.proto",
  "runtime/agent/services/pod-key.ts",
  "api/kinds/run.ts",
])("a change to the agent's protocol in %s selects the upgrade tests", (path) => {
  expect(affectedSuites([path])).toContain("upgrade");
});
