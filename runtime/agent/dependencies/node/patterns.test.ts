import { expect, test } from "vitest";
import { isMember } from "./patterns.ts";

test.each<[string[], string, boolean]>([
  [["packages/*"], "packages/a", true],
  [["./packages/*/"], "packages/a", true],
  [["packages/*"], "packages/a/b", false],
  [["packages/**"], "packages/a/b", true],
  [["**"], "a/node_modules/b", false],
  [["plugin-*-v?"], "plugin-a-b-v2", true],
  [["plugin-*-v?"], "plugin-a-v", false],
  [["{apps,libs/core}/*"], "libs/core/a", true],
  [["{apps,libs}/*"], "docs/a", false],
  [["packages/@(a|b)"], "packages/a", true],
  [["packages/!(old)"], "packages/old", false],
  [["packages/*"], "packages/.template", false],
  [["packages/**", "!**/test/**"], "packages/a/test/b", false],
  [["packages/*", "!packages/*", "packages/a"], "packages/a", true],
])("%j includes %s: %s", (patterns, folder, want) => {
  expect(isMember(patterns, folder)).toBe(want);
});
