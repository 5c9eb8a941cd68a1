import { posix, win32 } from "node:path";
import fc from "fast-check";
import { expect, test } from "vitest";
import { isInside, mayOverlap, rebase } from "./paths.ts";

test.each([
  ["/a", "/a", true],
  ["/a/b", "/a/", true],
  ["//a/./b", "/a/b/.", true],
  ["/a", "/", true],
  ["/a/..b", "/a", true],
  ["a/b", ".", true],
  ["/ab", "/a", false],
  ["/a", "/a/b", false],
  ["/A/b", "/a", false],
  ["/a\\b", "/a", false],
  ["/a/..", "/a", false],
  ["/a/b/../c", "/a", false],
  ["/a/../b/c", "/a/../b", false],
  ["../a", ".", false],
  ["a/b", "/a", false],
  ["/a/b", "a", false],
  ["/a", "", false],
  ["", ".", false],
])("%j is inside %j: %j", (path, directory, expected) => {
  expect(isInside({ path, directory })).toBe(expected);
});

test.each([
  ["C:\\a\\b", "C:\\a", true],
  ["C:/a/b", "C:\\", true],
  ["\\\\host\\share\\a", "\\\\host\\share\\", true],
  ["D:\\a", "C:\\", false],
  ["C:\\a", ".", false],
  ["C:\\A\\b", "C:\\a", false],
  ["C:\\a\\..\\b", "C:\\a", false],
  ["\\\\host\\share", "\\host", false],
])("on Windows, %j is inside %j: %j", (path, directory, expected) => {
  expect(isInside({ path, directory, separator: "\\" })).toBe(expected);
});

test.each([
  { system: "POSIX", paths: posix, root: "/" },
  { system: "Windows", paths: win32, root: "C:\\" },
])("resolved paths on $system are judged as node:path judges them", ({ paths, root }) => {
  const resolved = fc
    .array(fc.constantFrom("a", "A", "ab", "..a", ".", ".."), { maxLength: 4 })
    .map((names) => paths.resolve(root, ...names));
  fc.assert(
    fc.property(resolved, resolved, (path, directory) => {
      const expected = paths.relative(directory, path).split(paths.sep)[0] !== "..";
      expect(isInside({ path, directory, separator: paths.sep, ignoreCase: paths === win32 })).toBe(expected);
    }),
  );
});

test.each([
  ["/a/b", true],
  ["/a/b/c", true],
  ["a/./", true],
  ["/", true],
  ["/x/../a/b", true],
  ["/a/b/../../x", true],
  ["/a/bc", false],
  ["/x/../y", false],
])("%j may overlap /a/b: %j", (path, expected) => {
  expect([mayOverlap(path, "/a/b"), mayOverlap("/a/b", path)]).toEqual([expected, expected]);
});

test("rebase replaces whole names, and keeps the rest as it is written", () => {
  const rebased = ["/a", "/a/../b/", "/ab"].map((path) => rebase(path, { from: "/a", to: "/x" }));
  expect(rebased).toEqual(["/x", "/x/../b/", undefined]);
});
