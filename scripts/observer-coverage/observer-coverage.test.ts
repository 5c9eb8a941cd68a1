import { expect, test } from "vitest";
import { SourceTree } from "../statecharts-diff/source-tree.ts";
import type { Branch } from "./branches.ts";
import { boundaryProblems, branchProblems, titleProblems } from "./problems.ts";
import { scopeOf } from "./scope.ts";

const tree = new SourceTree(
  new Map(
    Object.entries({
      "package.json": JSON.stringify({ imports: { "#rules/*": "./rules/*" } }),
      "lamp/observe.ts": `
import { isDark as isNight, Shape } from "#rules/index.ts";
import { clip } from "../util/text.ts";
export const observers: Observers<typeof lampMachine, Shape> = { DUSK: (seen) => isNight(seen) && note(seen) };
function note(seen: Shape) { return clip(seen.text); }
export function unrelated() {}`,
      "rules/index.ts": `export { isDark, Shape } from "./light.ts";`,
      "rules/light.ts": `
const limit = 3;
export const Shape = schema();
export const isDark = ({ lux }) => lux < limit;`,
      "util/text.ts": "export const clip = (text) => text;",
    }),
  ),
);

test("the scope follows calls through aliases and re-exports, but not types, and ends at a boundary", () => {
  const scope = scopeOf(tree, ["lamp"], [], ["util/", "other/"]);

  expect(scope.declarations.map(({ name }) => name).sort()).toEqual(["isDark", "limit", "note", "observers"]);
  expect(boundaryProblems(scope, { "other/": { reason: "unused", tests: ["util"] } })).toEqual([
    expect.stringContaining('no observer uses the boundary "other/"'),
  ]);
});

test("a root that matches nothing is an error", () => {
  expect(() => scopeOf(tree, ["lamp"], ["lamp/observe.ts#renamed"], [])).toThrow("matches no function or constant");
});

test("a statechart without a table of observers is an error, because nothing would be measured", () => {
  expect(() => scopeOf(tree, ["lamp", "door"], [], [])).toThrow('the statechart "door" has no table');
});

test("a branch must be either executed or listed", () => {
  const branch = (key: string, isExecuted: boolean): Branch => ({
    file: "a.ts",
    line: 7,
    key,
    isExecuted,
    isNested: false,
  });
  const branches = [branch("missed", false), branch("listed", false), branch("stale", true), branch("fine", true)];

  expect(branchProblems(branches, { "a.ts": { listed: "why", stale: "why", deleted: "why" } })).toEqual([
    "a.ts:7 missed",
    expect.stringContaining('"stale" is listed as impossible'),
    expect.stringContaining('"deleted" is listed as impossible'),
  ]);
});

test("a handwritten test may not add to the coverage", () => {
  expect(titleProblems(["job: the real observers walk every reachable path", "an example"])).toEqual([
    expect.stringContaining('"an example"'),
  ]);
});
