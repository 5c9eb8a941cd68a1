import { expect, test } from "vitest";
import { upcomingTimes } from "./upcoming.ts";

const now = Date.parse("2026-01-01T00:00:00Z");
const hoursOf = (...schedule: object[]) =>
  upcomingTimes({ jobs: {}, on: { schedule } }, now, 4).map((time) => (time - now) / 3_600_000);

test("the times of all entries are merged in order, without duplicates", () => {
  expect(hoursOf({ cron: "0 */3 * * *" }, { cron: "0 */2 * * *" })).toEqual([2, 3, 4, 6]);
});

test("each entry uses its own time zone", () => {
  expect(hoursOf({ cron: "0 3 * * *", timeZone: "Europe/Berlin" }, { cron: "0 3 * * *" })).toEqual([2, 3, 26, 27]);
});

test("suspended and invalid entries have no times", () => {
  const unknownZone = { cron: "* * * * *", timeZone: "Nowhere" };
  expect(hoursOf({ cron: "* * * * *", suspend: true }, { cron: "nonsense" }, unknownZone)).toEqual([]);
});
