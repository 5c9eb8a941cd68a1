import { expect, test } from "vitest";
import type { WorkflowRun, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { timestamp } from "#util/time.ts";
import { supersededRuns } from "./backfill.ts";

interface Options {
  readonly uid?: string;
  readonly labels?: Record<string, string>;
  readonly spec?: WorkflowRunSpec;
}

const scheduledTime = "2026-03-01T00:00:00Z";

function run(
  phase: NonNullable<WorkflowRunStatus["phase"]>,
  created: number,
  ended: number,
  options: Options = {},
): WorkflowRun {
  const { uid = "other", spec = { scheduledTime } } = options;
  return {
    metadata: {
      name: uid,
      uid,
      creationTimestamp: timestamp(created),
      labels: options.labels ?? { [labels.backfill]: "a" },
    },
    spec,
    status: { phase, ...(phase !== "Running" && { completionTime: timestamp(ended) }) },
  };
}

const failed = run("Failed", 10, 20, { uid: "failed", labels: { [labels.scheduleId]: "a" } });
const otherInputs = { scheduledTime, inputs: { region: "eu" } };

test.each([
  ["a later success", run("Succeeded", 30, 40), true],
  ["a later failure", run("Failed", 30, 40), true],
  ["an unfinished run", run("Running", 5, 0), true],
  ["a newer run that succeeded before its last attempt", run("Succeeded", 12, 15), true],
  ["a run of its entry with edited inputs", run("Succeeded", 30, 40, { spec: otherInputs }), true],
  ["a manual run with its inputs", run("Succeeded", 30, 40, { labels: {} }), true],
  [
    "its time in another zone",
    run("Succeeded", 30, 40, { spec: { scheduledTime: "2026-03-01T02:00:00+02:00" } }),
    true,
  ],
  ["an earlier success", run("Succeeded", 1, 5), false],
  ["another time", run("Succeeded", 30, 40, { spec: { scheduledTime: "2026-03-02T00:00:00Z" } }), false],
  ["another entry", run("Succeeded", 30, 40, { labels: { [labels.scheduleId]: "b" }, spec: otherInputs }), false],
  ["the archived copy of its earlier attempt", run("Failed", 10, 15, { uid: "failed" }), false],
])("whether a failed run is superseded by %s", (_, other, expected) => {
  expect(supersededRuns([failed, other]).some(({ metadata }) => metadata.uid === "failed")).toBe(expected);
});

test.each([
  ["have no scheduled time", {}, {}],
  ["have different inputs", { scheduledTime }, otherInputs],
])("manual runs that %s do not supersede each other", (_, first, second) => {
  const earlier = run("Failed", 10, 20, { uid: "failed", labels: {}, spec: first });
  expect(supersededRuns([earlier, run("Succeeded", 30, 40, { labels: {}, spec: second })])).toEqual([]);
});
