import { expect, test } from "vitest";
import { UsagePace } from "./usage-pace.ts";

test("use is recorded after a second, and then at most every five seconds", () => {
  const pace = new UsagePace();
  expect([pace.due("a", 100), pace.due("a", 600), pace.due("b", 600)]).toEqual([1100, 1100, 1600]);
  pace.wrote("a", 1, 1100);
  expect(pace.due("a", 1200)).toBe(6100);
  pace.wrote("a", 0, 7000);
  expect(pace.due("a", 20_000)).toBe(21_000);
  pace.forget("a");
  expect(pace.due("a", 0)).toBe(1000);
});
