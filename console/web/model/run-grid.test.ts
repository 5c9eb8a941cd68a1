import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { JobResult, RunResults } from "#console/job-results.ts";
import { gridRows, gridRuns, mostFailed, shownInstances } from "./run-grid.ts";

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
  const shown = job === undefined ? [] : shownInstances(job, true);
  expect(shown).toHaveLength(256);
  expect(shown.at(-1)?.label).toBe("test (day: 1, file: 199)");
});

test("a matrix job that failed without a failed instance has the most failures itself", () => {
  expect(mostFailed(gridRows([matrixRun([{ a: 1 }])], []))?.label).toBe("test");
});
