import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { JobResult, RunResults } from "#console/job-results.ts";
import { durationScale, gridRows, gridRuns, headingsOf, mostFailed, visibleInstances } from "./run-grid.ts";

function matrixRun(values: readonly unknown[], failedIndex = -1): RunResults {
  const instances = values.map(
    (matrix, index): JobResult => ({
      id: `test.${index}`,
      matrix,
      phase: index === failedIndex ? "Failed" : "Succeeded",
    }),
  );
  return { jobs: [{ id: "test", phase: "Failed" }, ...instances], failures: [] };
}

test("a backfill of an early date appears, in the position of its scheduled time", () => {
  const run = (name: string, created: string, scheduledTime?: string): WorkflowRun => ({
    metadata: { name, uid: name, creationTimestamp: `${created}T00:00:00Z` },
    spec: scheduledTime === undefined ? {} : { scheduledTime },
  });
  const runs = [
    run("old", "2026-01-01"),
    run("manual", "2026-01-02"),
    run("backfill", "2026-01-03", "2020-01-01T00:00:00Z"),
  ];
  expect(gridRuns(runs, 2).map(({ metadata }) => metadata.name)).toEqual(["backfill", "manual"]);
});

test("instances with the same values have separate rows, and the order of keys does not matter", () => {
  const values = { a: 1, b: 2 };
  const [job] = gridRows([matrixRun([{ b: 2, a: 1 }]), undefined, matrixRun([values, values], 1)], []);
  expect(job?.instances.map(({ cells, failures }) => [[...cells.keys()].sort(), failures])).toEqual([
    [[0, 2], 0],
    [[2], 1],
  ]);
});

test("a matrix whose values change in each run has a limited number of rows, which include the failures", () => {
  const files = (day: number) => Array.from({ length: 200 }, (_, file) => ({ day, file }));
  const [job] = gridRows([matrixRun(files(1), 199), matrixRun(files(2))], []);
  const visibleRows = job === undefined ? [] : visibleInstances(job, true);
  expect(visibleRows).toHaveLength(256);
  expect(visibleRows.at(-1)?.label).toBe("test (day: 1, file: 199)");
});

test("a matrix job that failed without a failed instance has the most failures itself", () => {
  expect(mostFailed(gridRows([matrixRun([{ a: 1 }])], []))?.label).toBe("test");
});

test("the runs for one scheduled time have the same heading", () => {
  const at = (day: number, hour: number): WorkflowRun => ({
    metadata: { name: "run", uid: "run" },
    spec: { scheduledTime: `2026-12-0${day}T0${hour}:30:00+13:00` },
  });
  const [day, ...others] = headingsOf([at(2, 0), at(2, 0), at(2, 6), at(2, 6)]);
  expect(day).toBe(new Date(2026, 11, 2).toLocaleDateString(undefined, { month: "short", day: "numeric" }));
  expect(others).toEqual([day, "06:30", "06:30"]);
});

test.each([
  { durations: [10, 12, 3600, 14, 11], scale: 28 },
  { durations: [10, 3600], scale: 20 },
  { durations: [10, 12, 14], scale: 14 },
  { durations: [1, 1, 1, 600, 620], scale: 620 },
  { durations: [], scale: 1 },
])("a full bar is $scale for the durations $durations", ({ durations, scale }) => {
  expect(durationScale(durations)).toBe(scale);
});
