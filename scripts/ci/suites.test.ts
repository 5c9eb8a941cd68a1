import { expect, test } from "vitest";
import { affectedSuites } from "./suites.ts";

test.each([
  ["machines/run/machine.ts", ["model", "mutation", "upgrade"]],
  ["sdk/python/src/kruntimes/aio.py", ["local", "clients"]],
  ["test/cluster/long/release-image.sh", ["upgrade"]],
  ["LICENSE", []],
])("a change to %s selects %j", (path, suites) => {
  expect(affectedSuites([path])).toEqual(suites);
});
