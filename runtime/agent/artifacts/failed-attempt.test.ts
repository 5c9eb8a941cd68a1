import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { leavesResults } from "./failed-attempt.ts";

test.each([
  { attempt: 1, forbidsRetry: false, isLast: false },
  { attempt: 2, forbidsRetry: false, isLast: true },
  { attempt: 1, forbidsRetry: true, isLast: true },
])("only an attempt that is not retried leaves results: %o", ({ attempt, forbidsRetry, isLast }) => {
  const run: Run = {
    metadata: { name: "train", uid: "u1" },
    spec: { runtime: "bash", retryPolicy: { maxAttempts: 2 } },
    status: { phase: "Running", attempt },
  };
  expect(leavesResults({ run, forbidsRetry }, { kind: "Failed", reason: "PodDeleted", message: "" })).toBe(isLast);
});
