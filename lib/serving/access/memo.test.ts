import { expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Memo } from "./memo.ts";

test("the oldest results are evicted, so that callers cannot fill the memory", async () => {
  const memo = new Memo<number>(new VirtualClock(), 3);
  let lookups = 0;
  const lookUp = async () => ++lookups;
  const get = (key: string) => memo.get(key, () => 1000, lookUp);
  for (const key of ["a", "b", "c", "d"]) await get(key);
  expect(await get("d")).toBe(4);
  expect(await get("a")).toBe(5);
});
