import { expect, test } from "vitest";
import { expiredWork } from "./plan.ts";

test("each namespace has its own limit, and keeps its newest work whatever its size", () => {
  const work = ["quiet", "busy", "busy", "busy"].map((namespace, finishedAt) => ({
    namespace,
    finishedAt,
    objects: 9,
  }));
  expect(expiredWork(work, { maxObjects: 5 }, 3_600_000)).toEqual(work.slice(1, 3));
});
