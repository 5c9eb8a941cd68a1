import { expect, test } from "vitest";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { namedWorkspaces } from "./names.ts";

const withJob = (job: JobStatus): WorkflowRun => ({
  metadata: { name: "ci", namespace: "default", uid: "1" },
  spec: {},
  status: { phase: "Running", jobs: { build: job } },
});

test.each([
  ["Queued", 1],
  ["Running", 1],
  ["Suspended", 1],
  // Cleanup steps use the files of the earlier steps.
  ["Stopping", 1],
  ["Succeeded", 0],
  ["Failed", 0],
] as const)("a job that is %s needs %i workspace", (phase, count) => {
  expect(namedWorkspaces(withJob({ phase, attempt: 1, steps: [] }))).toHaveLength(count);
  expect(namedWorkspaces(withJob({ phase, attempt: 1 }))).toEqual([]);
});
