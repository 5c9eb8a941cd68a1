import { expect, test } from "vitest";
import { groupName, maxGroup } from "./group-name.ts";

test("the longest group name still differs between repositories", () => {
  const names = new Set(["a", "b"].map((repository) => groupName("g".repeat(maxGroup), repository)));
  expect([...names].map(({ length }) => length)).toEqual([maxGroup, maxGroup]);
});
