import { expect, test } from "vitest";
import { workflowErrors } from "../compile/workflow.ts";
import { timesBetween } from "./backfill.ts";
import { localTime } from "./schedule.ts";

const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };

test.each([
  ["string", "${{ run.scheduled-date }} ${{ run.name }}"],
  ["string", "${{ run.scheduled-time }} ${{ secrets.TOKEN }}"],
  ["string", "${{ fromJSON(run.scheduled-date) }}"],
  ["number", "${{ run.scheduled-date }}"],
] as const)("a schedule cannot give a %s input the value %s", (type, day) => {
  const spec = { jobs, inputs: { day: { type } }, on: { schedule: [{ cron: "@daily", inputs: { day } }] } };
  expect(workflowErrors(spec)).toMatchObject([{ path: "spec.on.schedule[0].inputs.day" }]);
});

test("a Workflow's timeout must be positive", () => {
  expect(workflowErrors({ jobs, timeout: "0s" })).toMatchObject([{ path: "spec.timeout" }]);
});

test.each([
  ["UTC", "@daily", "2024-02-29", ["00:00:00Z"]],
  ["Pacific/Kiritimati", "0 0,23 * * *", "2026-01-01", ["00:00:00+14:00", "23:00:00+14:00"]],
  ["America/St_Johns", "59 23 * * *", "2025-12-31", ["23:59:00-03:30"]],
  ["Europe/Berlin", "30 2 * * *", "2026-03-29", ["03:00:00+02:00"]],
  ["Europe/Berlin", "30 2 * * *", "2026-10-25", ["02:30:00+02:00"]],
  ["America/Santiago", "@daily", "2025-09-07", ["01:00:00-03:00"]],
])("in %s, the times of %s on %s have that date", (timeZone, cron, date, expected) => {
  const schedule = { cron, timeZone };
  const times = [...timesBetween(schedule, date, date, Infinity)];
  expect(times.map((time) => localTime(schedule, time))).toEqual(expected.map((time) => `${date}T${time}`));
});
