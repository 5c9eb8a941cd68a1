import { expect, test } from "vitest";
import { dueTime, nextTime } from "./schedule.ts";

const at = (text: string) => Date.parse(`2026-${text}Z`);

test("times follow the time zone, and occur once a day even when the clocks change", () => {
  const entry = { cron: "30 2 * * *", timeZone: "Europe/Berlin" };
  expect(nextTime({ cron: entry.cron }, at("07-01T00:00"))).toBe(at("07-01T02:30"));
  expect(nextTime(entry, at("07-01T00:00"))).toBe(at("07-01T00:30"));
  expect(nextTime(entry, at("03-29T00:00"))).toBe(at("03-29T01:00"));
  const inAutumn = nextTime(entry, at("10-25T00:00")) ?? 0;
  expect([inAutumn < at("10-25T02:00"), dueTime(entry, inAutumn, at("10-25T12:00"))]).toEqual([true, undefined]);
});

test.each([
  ["30 2,14 * * *", "03-29T00:00", "03-29T01:00"],
  ["30 2,14 * * *", "10-25T00:30", "10-25T13:30"],
  ["30 * * * *", "10-25T00:30", "10-25T01:30"],
])("when the clocks change, the time of %s after %s is %s", (cron, after, next) => {
  expect(nextTime({ cron, timeZone: "Europe/Berlin" }, at(after))).toBe(at(next));
});

test.each([
  [{ cron: "* * * * *" }, "06-06T10:20"],
  [{ cron: "0 9 * * 1-5" }, "06-05T09:00"],
  [{ cron: "0 * * * *", startingDeadlineSeconds: 1300 }, "06-06T10:00"],
  [{ cron: "0 * * * *", startingDeadlineSeconds: 1200 }, undefined],
  [{ cron: "0 0 1 1 *" }, undefined],
])("the latest missed time is due: %j", (entry, due) => {
  expect(dueTime(entry, at("01-01T00:00"), at("06-06T10:20:30"))).toBe(due && at(due));
});
