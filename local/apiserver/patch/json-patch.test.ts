import { expect, test } from "vitest";
import { deepFreeze } from "#util/json-edit.ts";
import { applyJsonPatch, PatchApplyError, PatchSyntaxError, parseJsonPatch } from "./json-patch.ts";

test("operations work on the result of earlier operations, and change neither the document nor the patch", () => {
  const patch = deepFreeze([
    { op: "add", path: "/a", value: {} },
    { op: "add", path: "/a/b~1c", value: [1] },
    { op: "move", from: "/old", path: "/a/b~1c/0" },
  ]);
  expect(applyJsonPatch(deepFreeze({ old: 0 }), parseJsonPatch(patch))).toEqual({ a: { "b/c": [0, 1] } });
});

const inapplicable: Record<string, { document: unknown; patch: unknown[] }> = {
  "a test fails": { document: { a: 1 }, patch: [{ op: "test", path: "/a", value: 2 }] },
  "remove of a missing member": { document: {}, patch: [{ op: "remove", path: "/a" }] },
  "replace of a missing member": { document: {}, patch: [{ op: "replace", path: "/a", value: 1 }] },
  "add below a missing member": { document: {}, patch: [{ op: "add", path: "/a/b", value: 1 }] },
  "index after the end": { document: [1], patch: [{ op: "add", path: "/2", value: 1 }] },
  "path through a scalar": { document: { a: 1 }, patch: [{ op: "add", path: "/a/b", value: 1 }] },
  "move of a missing member": { document: {}, patch: [{ op: "move", from: "/a", path: "/b" }] },
  "members of the prototype are missing": { document: {}, patch: [{ op: "remove", path: "/constructor" }] },
  "an edit of the prototype": { document: {}, patch: [{ op: "add", path: "/__proto__/polluted", value: true }] },
};

test.each(Object.entries(inapplicable))("does not apply: %s", (_, { document, patch }) => {
  expect(() => applyJsonPatch(document, parseJsonPatch(patch))).toThrow(PatchApplyError);
});

test.each([
  [{}],
  ["x"],
  [[null]],
  [[{}]],
  [[{ op: "add", value: 1 }]],
  [[{ op: "add", path: "/a" }]],
  [[{ op: "add", path: "a", value: 1 }]],
  [[{ op: "spam", path: "/a" }]],
  [[{ op: "move", path: "/a" }]],
])("%j is not a patch", (patch) => {
  expect(() => parseJsonPatch(patch)).toThrow(PatchSyntaxError);
});
