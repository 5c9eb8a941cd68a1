import { expect, test } from "vitest";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { causesOf, failuresOf } from "./failures.ts";
import type { LogReport } from "./log-report.ts";

const aRun = (jobs: Record<string, JobStatus>, message = "") =>
  ({ metadata: { name: "r" }, spec: {}, status: { phase: "Failed", message, jobs } }) as WorkflowRun;
const step = (name: string, more: Partial<StepStatus> = {}): StepStatus => ({
  name,
  phase: "Failed",
  message: `${name} broke`,
  runName: `run-${name}`,
  ...more,
});
const failed = (more: Partial<JobStatus>): JobStatus => ({ phase: "Failed", message: "outer", ...more });
const at = (second: number) => ({ completionTime: `2026-01-01T00:00:0${second}Z` });

const cases: Record<string, { jobs: Record<string, JobStatus>; child?: WorkflowRun; want: string[] }> = {
  "a called Workflow is represented by its failed step": {
    jobs: { prod: failed({ workflowRunName: "child" }) },
    child: aRun({ db: failed({ steps: [step("migrate")] }) }),
    want: ["prod/db/migrate: migrate broke"],
  },
  "a called Workflow without a failed job reports its own message": {
    jobs: { prod: failed({ workflowRunName: "child" }) },
    child: aRun({}, "input x is missing"),
    want: ["prod: input x is missing"],
  },
  "a called Workflow that cannot be read falls back to the calling job": {
    jobs: { prod: failed({ workflowRunName: "child" }) },
    want: ["prod: outer"],
  },
  "a matrix is represented by its failed instances, earliest first": {
    jobs: {
      t: failed({ instances: 3 }),
      "t.0": failed({ steps: [step("late", at(5))] }),
      "t.1": { phase: "Cancelled", steps: [step("s", { phase: "Cancelled" })] },
      "t.2": failed({ steps: [step("early", at(1))] }),
    },
    want: ["t.2/early: early broke", "t.0/late: late broke"],
  },
  "an Action is represented by its failed step": {
    jobs: { a: failed({ steps: [step("make", { steps: [step("link")] })] }) },
    want: ["a/make/link: link broke"],
  },
  "a job that timed out points to the step that was running": {
    jobs: { a: failed({ steps: [step("hang", { phase: "Cancelled" })] }) },
    want: ["a/hang: outer"],
  },
  "tolerated failures are not listed": {
    jobs: {
      a: failed({ continued: true, steps: [step("s")] }),
      b: { phase: "Succeeded", steps: [step("s", { continued: true })] },
    },
    want: [],
  },
};

test.each(Object.entries(cases))("%s", (_, { jobs, child, want }) => {
  const failures = failuresOf(aRun(jobs), new Map(child && [["child", child]]));
  expect(failures.map((failure) => `${[...failure.jobs, ...failure.steps].join("/")}: ${failure.message}`)).toEqual(
    want,
  );
});

test("the log explains an exit code, but any other reason comes before the log", () => {
  const quiet: LogReport = {
    annotations: [],
    omitted: 0,
    likelyErrors: [],
    finalMessages: [{ text: "last", line: 9, stream: "stderr" }],
  };
  const loud = { ...quiet, likelyErrors: [{ text: "error: x", line: 2 }] };
  const texts = (reason: string, report?: LogReport) =>
    causesOf({ reason, message: "status" }, report).map(({ text }) => text);
  expect(texts("ExitNonZero", loud)).toEqual(["last", "error: x"]);
  expect(texts("ExitNonZero", quiet)).toEqual(["last"]);
  expect(texts("ExitNonZero")).toEqual(["status"]);
  expect(texts("Timeout", loud)).toEqual(["status", "last", "error: x"]);
});
