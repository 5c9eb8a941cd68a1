import { expect, test } from "vitest";
import type { JobStatus } from "../kinds/workflow-run.ts";
import { isRejectedRun, jobCountsOf, waitOf } from "./summary.ts";

const succeeded: JobStatus = { phase: "Succeeded" };
const failed: JobStatus = { phase: "Failed" };
const call = (message: string): JobStatus => ({ ...failed, workflowRunName: "child", message });

test.each([
  [true, "1/2, 1 rejected"],
  [false, "0/2, 1 failed, 1 rejected"],
])("isRejectedRun is %s for the counts %s", (expected, jobResults) => {
  expect(isRejectedRun({ reason: "JobFailed", jobResults })).toBe(expected);
});

test.each<[string, JobStatus[]]>([
  ["3/4 jobs, 1 skipped", [succeeded, succeeded, { phase: "Skipped" }, { ...failed, continued: true }]],
  ["4/4 jobs", [succeeded, succeeded, { phase: "Skipped", reason: "LeftOut" }, { ...failed, continued: true }]],
  ["1/4 jobs, 3 failed", [succeeded, { ...failed, instances: 3 }, failed, failed, failed]],
  [
    "1/4 jobs, 1 failed, 1 cancelled, 1 skipped",
    [{ ...failed, continued: true }, failed, { phase: "Cancelled" }, { phase: "Skipped" }],
  ],
  ["0/1 jobs, 1 rejected", [call("rejected by ann: no (GateStopped in step ask of job a of WorkflowRun child)")]],
  ["0/1 jobs, 1 failed", [call("exit code 1 (ExitNonZero in step load of job a of WorkflowRun child)")]],
  ["0/1 jobs, 1 cancelled", [{ phase: "Skipped", reason: "Stopped" }]],
])("a run that has no stored counts reads %s", (counts, jobs) => {
  expect(jobCountsOf({ progress: "4/4", jobs: Object.fromEntries(jobs.entries()) })).toBe(counts);
});

test("a job without a Runtime takes precedence over a concurrency group, until the job ends", () => {
  const job = { reason: "RuntimeNotFound", message: "Runtime bsh does not exist" };
  const concurrency = [{ phase: "Pending" as const, group: "g", joinTime: "", job: "b", message: "g is busy" }];
  expect(waitOf({ concurrency, jobs: { a: { ...job, phase: "Queued" } } })).toEqual({
    reason: "RuntimeNotFound",
    message: "job a: Runtime bsh does not exist",
  });
  expect(waitOf({ concurrency, jobs: { a: { ...job, phase: "Cancelled" } } })?.reason).toBe("WaitsForGroup");
});

test.each([
  { reasons: ["InsufficientCapacity", "BackingOff", "InstallingDependencies"], shown: undefined },
  { reasons: ["InsufficientCapacity", "NoReadyPods"], shown: 1 },
  { reasons: ["NoReadyPods", "Unschedulable"], shown: 1 },
  { reasons: ["Unschedulable", "RequestTooLarge", "RequestTooLarge"], shown: 1 },
  { reasons: ["RequestTooLarge", "RuntimeNotFound"], shown: 1 },
])("of the jobs that wait with $reasons, lists show job $shown", ({ reasons, shown }) => {
  const jobs = reasons.map((reason): JobStatus => ({ phase: "Running", reason, message: "why" }));
  expect(waitOf({ jobs: Object.fromEntries(jobs.entries()) })).toEqual(
    shown && { reason: reasons[shown], message: `job ${shown}: why` },
  );
});
