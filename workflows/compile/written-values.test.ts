import { expect, test } from "vitest";
import { minutes, nameFrom, workflowName } from "./written-values.ts";

test.each([
  ["./.github/workflows/Build_All.yml", "build-all"],
  ["owner/repo/.github/workflows/ci.yaml@release/v1", "ci"],
  ["a.yml.b", "a-yml-b"],
  ["2024.yml", "workflow"],
])("the file %s is the Workflow %s", (file, name) => expect(workflowName(file)).toBe(name));

test.each([
  ["1. Set up ${{ matrix.go }} & test!", "Set-up-test"],
  [`${"a".repeat(49)} b`, "a".repeat(49)],
  ["🚀", "other"],
])("what people write above a step is a name: %s", (text, name) => expect(nameFrom(text, "other")).toBe(name));

test("minutes are a duration when they are a number above 0", () => {
  expect([0.5, "2", 0, -1, "soon", null].map(minutes)).toEqual([
    "30s",
    "120s",
    undefined,
    undefined,
    undefined,
    undefined,
  ]);
});
