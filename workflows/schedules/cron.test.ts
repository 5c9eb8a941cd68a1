import { expect, test } from "vitest";
import { cronProblem, parseCron } from "./cron.ts";

// The expected times come from robfig/cron v3, which Kubernetes uses. January 1, 2026 is a Thursday.
test.each([
  ["20/15 * * * *", "01-01T00:20 01-01T00:35 01-01T00:50 01-01T01:20"],
  ["0/5 * * * *", "01-01T00:05 01-01T00:10 01-01T00:15 01-01T00:20"],
  ["*/90 * * * *", "01-01T01:00 01-01T02:00 01-01T03:00 01-01T04:00"],
  ["0 0 1/10 * ?", "01-11T00:00 01-21T00:00 01-31T00:00 02-01T00:00"],
  ["0 0 * * mon/2", "01-02T00:00 01-05T00:00 01-07T00:00 01-09T00:00"],
  ["0 0 */1 * 1", "01-05T00:00 01-12T00:00 01-19T00:00 01-26T00:00"],
  ["@midnight", "01-02T00:00 01-03T00:00 01-04T00:00 01-05T00:00"],
])("%s matches the same times as in a CronJob", (cron, expected) => {
  const times = parseCron(cron, "UTC").nextRuns(4, new Date("2026-01-01T00:00Z"));
  expect(times.map((time) => time.toISOString().slice(5, 16)).join(" ")).toBe(expected);
  expect(cronProblem(cron)).toBeUndefined();
});

test.each([
  ["0 0 0 * * *", 'expected 5 fields, but "0 0 0 * * *" has 6'],
  ["0 24 * * *", 'the hour field "24" is invalid: 24 is out of range'],
  ["5:30 * * * *", 'the minute field "5:30" is invalid: a colon is not allowed'],
  ["*/0 * * * *", 'the minute field "*/0" is invalid: a step must be a positive number'],
  ["H * * * *", 'the minute field "H" is invalid: it contains an unknown name or character'],
  ["1,,2 * * * *", 'the minute field "1,,2" is invalid: the list has an empty item'],
  ["0 0 * * sat-mon", 'the day of week field "sat-mon" is invalid: the range ends before it starts'],
  ["0 0 * * monday", 'the day of week field "monday" is invalid: a name must have exactly three letters'],
  ["@every 1h", '"@every 1h" is not a supported macro'],
  ["CRON_TZ=UTC 0 0 * * *", "a cron line cannot contain a time zone"],
  ["0 0 30 2 *", '"0 0 30 2 *" never matches a date'],
])("%s is rejected with its reason", (cron, message) => expect(cronProblem(cron)?.message).toBe(message));
