import { expect, test } from "vitest";
import { loadBuiltIn } from "#add-ons/github/builtin/registry.ts";
import { TestJob } from "#add-ons/github/builtin/testing/job.ts";
import { builtInNames, builtinInfo } from "./built-in-actions.ts";

test("an action is recognized in any case and with any version, but not by a part of its name", () => {
  expect(builtinInfo("Actions/Cache/Restore@v4")?.name).toBe("actions/cache/restore");
  expect(["actions/cache/other@v4", "actions/checkout-x@v1", "constructor"].filter(builtinInfo)).toEqual([]);
});

test("only inputs that would change the result get a warning", () => {
  const inputs = { Path: "a", "show-progress": false, lfs: true, "ssh-key": "", typo: 1 };
  const warnings = (stepInputs: typeof inputs) =>
    builtinInfo("actions/checkout@v4")
      ?.warnings(stepInputs)
      .map(({ input }) => input);
  expect(warnings(inputs)).toEqual(["lfs", "typo"]);
  expect(warnings({ ...inputs, lfs: false })).toEqual(["typo"]);
});

test("a step gets the same warning when it runs", async () => {
  const inputs = { path: "none", "if-no-files-found": "ignore", typo: "5" };
  const { warnings } = await new TestJob().uses("actions/upload-artifact@v4", inputs);
  expect(warnings).toEqual(['the built-in actions/upload-artifact ignores the input "typo"']);
});

test.each(builtInNames)("the catalog knows whether %s has a post step", async (name) => {
  expect(builtinInfo(name)?.post).toBe((await loadBuiltIn(name))?.post !== undefined);
});
