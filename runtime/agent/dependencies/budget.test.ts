import { expect, test } from "vitest";
import { overBudget } from "./budget.ts";

test("a volume without a size keeps the newest 2 GiB of unused installations", () => {
  const unused = ["old", "newer", "newest"].map((key, usedAt) => ({ key, usedAt, bytes: 2 ** 30 }));
  expect(overBudget(unused, Number.POSITIVE_INFINITY)).toEqual(["old"]);
  expect(overBudget(unused, 100 * 2 ** 30)).toEqual([]);
});
