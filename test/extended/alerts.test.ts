import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { requireProgram } from "#test/support/system-programs.ts";

test("promtool accepts the alerts, and they fire for the cases in alert-cases.yaml", () => {
  requireProgram("prometheus");
  const { status, output } = spawnSync("promtool", ["test", "rules", "alert-cases.yaml"], { cwd: import.meta.dirname });
  expect(status, output.join("")).toBe(0);
});
