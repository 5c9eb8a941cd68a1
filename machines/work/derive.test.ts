import { expect, test } from "vitest";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { hasStepToStart, progressOf, sumOfJobs, sumOfSteps } from "./derive.ts";

const steps = (...phases: StepStatus["phase"][]): StepStatus[] =>
  phases.map((phase, index) => ({ name: `s${index + 1}`, phase }));
const jobs = (...phases: JobStatus["phase"][]): JobStatus[] => phases.map((phase) => ({ phase }));

const stepSums: Record<string, { of: StepStatus[]; want: ReturnType<typeof sumOfSteps> }> = {
  "a job whose steps all succeeded succeeds": { of: steps("Succeeded", "Succeeded"), want: "Succeeded" },
  "a skipped step is not a failure": { of: steps("Succeeded", "Skipped"), want: "Succeeded" },
  "an unsuccessful step fails the job only when all steps have ended": { of: steps("Failed", "Waiting"), want: "Open" },
  "an unsuccessful step fails the job although a cleanup step succeeded": {
    of: steps("Failed", "Succeeded"),
    want: "Failed",
  },
  "a failure with continue-on-error does not fail the job": {
    of: [{ name: "s1", phase: "Failed", continued: true }],
    want: "Succeeded",
  },
  "a job with a running step is open": { of: steps("Succeeded", "Running"), want: "Open" },
  "a job with a step to come is open": { of: steps("Succeeded", "Waiting"), want: "Open" },
  "a cancelled step is unsuccessful": { of: steps("Cancelled"), want: "Failed" },
};

test.each(Object.entries(stepSums))("%s", (_, { of, want }) => {
  expect(sumOfSteps(of)).toBe(want);
});

const jobSums: Record<string, { of: JobStatus[]; want: ReturnType<typeof sumOfJobs> }> = {
  "a run whose jobs all ended well succeeds": { of: jobs("Succeeded", "Skipped"), want: "Succeeded" },
  "an unsuccessful job fails the run only when all jobs have ended": { of: jobs("Failed", "Running"), want: "Open" },
  "an unsuccessful job fails the run although other jobs succeeded": {
    of: jobs("Succeeded", "Failed"),
    want: "Failed",
  },
  "a run with a queued job is open": { of: jobs("Succeeded", "Queued"), want: "Open" },
};

test.each(Object.entries(jobSums))("%s", (_, { of, want }) => {
  expect(sumOfJobs(of)).toBe(want);
});

test("the files are needed as long as another step must start", () => {
  expect(hasStepToStart(steps("Succeeded", "Waiting"))).toBe(true);
  expect(hasStepToStart(steps("Running", "Waiting"))).toBe(false);
  expect(hasStepToStart(steps("Succeeded", "Succeeded"))).toBe(false);
});

test("the instances of a matrix job count towards progress", () => {
  const jobs = {
    a: { phase: "Running", instances: 2 },
    "a.0": { phase: "Succeeded" },
    "a.1": { phase: "Queued" },
  } as const;
  expect(progressOf(jobs)).toBe("1/2");
});

test("progress counts the jobs that ended", () => {
  expect(progressOf({ a: { phase: "Skipped" }, b: { phase: "Running" }, c: { phase: "Failed" } })).toBe("2/3");
});
