import { expect, test } from "vitest";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { trimForList } from "./resources.ts";

const run = (jobs: NonNullable<WorkflowRunStatus["jobs"]>): WorkflowRun => ({
  metadata: { uid: "uid", name: "a", namespace: "b", annotations: { long: "text" } },
  spec: { jobs: {} },
  status: { phase: "Running", outputs: { large: "text" }, jobs },
});

test("lists omit the jobs and outputs of a run", () => {
  expect(
    trimForList("workflowruns", run({ one: { phase: "Running", steps: [{ name: "x", phase: "Running" }] } })),
  ).toEqual({
    metadata: { uid: "uid", name: "a", namespace: "b" },
    spec: {},
    status: { phase: "Running" },
  });
});

test("lists keep waiting gates, so that users can find them", () => {
  const gate = { name: "ask", phase: "Suspended" as const, message: "Go on?", gate: { restricted: true } };
  const steps = [
    { name: "before", phase: "Succeeded" as const, outputs: { a: "b" } },
    { ...gate, startTime: "2026-01-01T00:00:00Z" },
  ];
  expect(
    trimForList("workflowruns", run({ one: { phase: "Suspended", steps }, two: { phase: "Waiting" } })),
  ).toMatchObject({
    status: { jobs: { one: { phase: "Suspended", steps: [gate] } } },
  });
});
