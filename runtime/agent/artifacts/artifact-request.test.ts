import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { isRefOf } from "./artifact-request.ts";

const request = { runUid: "u", name: "dist", holder: { kind: "Run", name: "build" } } as const;

test.each([
  [{ filesystem: { path: "runs/u/artifacts/dist" } }, true],
  [{ filesystem: { path: "runs/other/artifacts/dist" } }, false],
  [{ filesystem: { path: "runs/u/artifacts/other" } }, false],
  [{ s3: { key: "runs/u/artifacts/dist" } }, true],
  [{ s3: { key: "prefix/runs/u/artifacts/dist" } }, true],
  [{ s3: { key: "prefix-runs/u/artifacts/dist" } }, false],
  [{ s3: { key: "runs/other/artifacts/dist" } }, false],
  [{}, false],
])("a reference only grants access to its own data: %j", (location, expected) => {
  expect(isRefOf({ name: "dist", location } as ArtifactRef, request)).toBe(expected);
});
