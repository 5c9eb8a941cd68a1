import { expect, test } from "vitest";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { timestamp } from "#util/time.ts";
import { jobTree } from "./job-tree.ts";
import { timelineOf } from "./timeline.ts";

const times = (start: number, end: number) => ({ startTime: timestamp(start), completionTime: timestamp(end) });
const ran = (start: number, end: number, step: Partial<StepStatus> = { runName: "r" }): JobStatus => ({
  phase: "Succeeded",
  ...times(start, end),
  steps: [{ name: "s", phase: "Succeeded", ...times(start, end), ...step }],
});

/** Describes the rows of the jobs, with a star for the critical path. */
function rows(jobs: Record<string, JobStatus>, needs: Record<string, string[]> = {}, start = 0): string[] {
  const run = { metadata: { name: "r" }, spec: {}, status: { phase: "Running", jobs } } as WorkflowRun;
  const steps = [{ name: "s", chart: "step" as const }];
  const plan = Object.keys(jobs).flatMap((id) => (id.includes(".") ? [] : [{ id, needs: needs[id] ?? [], steps }]));
  const tree = jobTree(run, { called: new Map(), stepRuns: [], plans: new Map([["", plan]]), inputs: {} });
  return timelineOf(tree, start, 100)
    .filter(({ step }) => step === undefined)
    .map(({ job, spans, isCritical }) =>
      [`${isCritical ? "*" : ""}${job.id}`, ...spans.map((span) => `${span.kind} ${span.start}-${span.end}`)].join(
        ", ",
      ),
    );
}

test("a job waits from the end of its last dependency, and the critical path leads through that dependency", () => {
  expect(rows({ fast: ran(0, 5), slow: ran(2, 20), last: ran(25, 30) }, { last: ["fast", "slow"] })).toEqual([
    "fast, running 0-5",
    "*slow, waiting 0-2, running 2-20",
    "*last, waiting 20-25, running 25-30",
  ]);
});

test("a matrix runs while any instance runs, and its last instance is critical", () => {
  const matrix: JobStatus = { phase: "Succeeded", instances: 3, ...times(0, 30) };
  expect(rows({ t: matrix, "t.0": ran(0, 10), "t.1": ran(20, 30), "t.2": ran(5, 12) })).toEqual([
    "*t, running 0-12, waiting 12-20, running 20-30",
    "t.0, running 0-10",
    "*t.1, waiting 0-20, running 20-30",
    "t.2, waiting 0-5, running 5-12",
  ]);
});

test("a gate, a queued job and a Run without a Pod are waiting", () => {
  const pending = { name: "s", phase: "Running", runName: "r", reason: "NoCapacity", startTime: timestamp(1) } as const;
  expect(
    rows({ gate: ran(0, 40, {}), queued: { phase: "Queued" }, pod: { phase: "Running", steps: [pending] } }),
  ).toEqual(["gate, waiting 0-40", "queued, waiting 0-100", "*pod, waiting 0-100"]);
});

test("jobs that a Retry kept, skipped jobs and jobs that are not due have no row", () => {
  const skipped: JobStatus = { phase: "Skipped", completionTime: timestamp(70) };
  const jobs = { kept: ran(0, 10), again: ran(52, 60), skipped, later: { phase: "Waiting" as const } };
  expect(rows(jobs, { again: ["kept"] }, 50)).toEqual(["*again, waiting 50-52, running 52-60"]);
});
