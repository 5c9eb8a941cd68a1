import { expect, test } from "vitest";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { differenceLines } from "./differences.ts";

const runOf = (name: string, jobs: Record<string, JobStatus>) =>
  ({ metadata: { name }, spec: {}, status: { jobs } }) as WorkflowRun;
const leftOut: JobStatus = {
  phase: "Skipped",
  reason: "LeftOut",
  message: "this machine does not match runs-on: macos-15",
};
const warned: JobStatus = {
  phase: "Succeeded",
  steps: [{ name: "setup", phase: "Succeeded", warnings: ["using Python 3.11\u001b[2J"] }],
};

test("left-out instances and warnings are listed once, including those of called workflows", () => {
  const run = runOf("ci", {
    test: { phase: "Succeeded", instances: 3 },
    "test.0": warned,
    "test.1": leftOut,
    "test.2": leftOut,
    docs: { phase: "Succeeded", workflowRunName: "child" },
  });
  expect(differenceLines([run], new Map([["child", runOf("child", { build: warned })]]))).toEqual([
    "",
    "2 jobs were left out:",
    "  test.1, test.2: this machine does not match runs-on: macos-15",
    "  To run such a job on this machine, add --platform LABEL=this-machine.",
    "",
    "Warnings:",
    expect.stringMatching(/^ {2}test\.0\/setup, docs\/build\/setup: using Python 3\.11\\/),
  ]);
});

test("the summary points out that no job ran", () => {
  expect(differenceLines([runOf("ci", { mac: leftOut })])).toContain("No job ran. 1 job was left out:");
});

test("a job that its own condition skipped is not a difference", () => {
  expect(differenceLines([runOf("ci", { publish: { phase: "Skipped", reason: "ConditionNotMet" } })])).toEqual([]);
});
