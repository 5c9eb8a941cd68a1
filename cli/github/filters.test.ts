import { expect, test } from "vitest";
import { matchesFilter, whyFiltered } from "./filters.ts";

test.each<[pattern: string, matching: string[], others: string[]]>([
  ["main", ["main"], ["mainline", "x/main"]],
  ["feature/*", ["feature/a"], ["feature/a/b", "feature"]],
  ["feature/**", ["feature/a", "feature/a/b"], ["features"]],
  ["v[12].[0-9]+.[0-9]+", ["v1.10.1", "v2.0.0"], ["v3.0.0", "v1..1", "v1x1.1"]],
  ["*.jsx?", ["page.js", "page.jsx"], ["page.jsxx", "src/page.js"]],
  ["**.js", ["a.js", "src/a.js"], ["a.ts"]],
  ["**/README.md", ["README.md", "a/b/README.md"], ["MYREADME.md"]],
  ["docs/**/*.md", ["docs/a.md", "docs/a/b/c.md"], ["a/docs/a.md"]],
  [String.raw`c\+\+`, ["c++"], ["cc"]],
  [`${"*a".repeat(40)}b`, [], ["a".repeat(200)]],
])("the filter %s matches as on GitHub", (pattern, matching, others) => {
  expect([...matching, ...others].filter((name) => matchesFilter(pattern, name))).toEqual(matching);
});

const branch = { ref_type: "branch", ref_name: "release/1-beta" };
const tag = { ref_type: "tag", ref_name: "v1" };

test.each<[name: string, trigger: object, github: Record<string, unknown>, changed: string[], passes: boolean]>([
  ["a later pattern excludes a branch", { branches: ["release/**", "!**-beta"] }, branch, [], false],
  ["a later pattern includes it again", { branches: ["!**-beta", "release/**"] }, branch, [], true],
  ["branches-ignore excludes a branch", { "branches-ignore": "release/*" }, branch, [], false],
  ["a trigger with only tags excludes all branches", { tags: ["**"] }, branch, [], false],
  ["a trigger with only branches excludes all tags", { branches: ["**"] }, tag, [], false],
  ["path filters do not apply to tags", { paths: ["src/**"] }, tag, ["a.md"], true],
  ["one matching path is enough", { paths: ["src/**"] }, branch, ["a.md", "src/a.c"], true],
  ["all changed paths are ignored", { "paths-ignore": ["**.md"] }, branch, ["a.md"], false],
  ["path filters do not apply without changes", { paths: ["src/**"] }, branch, [], true],
  ["a pull request is filtered by its base", { branches: ["main"] }, { ...branch, base_ref: "main" }, [], true],
  ["the activity type must be listed", { types: ["closed"] }, { ...branch, event: { action: "opened" } }, [], false],
])("%s", (_, trigger, github, changed, passes) => {
  expect(whyFiltered(trigger, github, changed) === undefined).toBe(passes);
});
