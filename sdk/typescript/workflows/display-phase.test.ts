import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { displayPhase, displayRunPhase } from "./display-phase.ts";

const running: JobStatus = { phase: "Running" };
const atGate: JobStatus = { phase: "Suspended" };
const waits = (reason: string, message = "why"): JobStatus => ({ ...running, reason, message });
const tooLarge = waits("RequestTooLarge");

test.each<[string, JobStatus, string]>([
  ["installs dependencies", waits("InstallingDependencies"), "Running"],
  ["waits for a starting Pod", waits("NoReadyPods"), "Queued"],
  ["waits for a full cluster", waits("Unschedulable"), "Queued"],
  ["waits for a broken Runtime", waits("NoReadyPods", "action required: why"), "Stuck"],
  ["can never fit", tooLarge, "Stuck"],
  [
    "lacks a Runtime inside an Action",
    {
      ...running,
      steps: [{ name: "a", phase: "Running", steps: [{ name: "b", phase: "Running", reason: "RuntimeNotFound" }] }],
    },
    "Stuck",
  ],
])("a job that %s", (_, job, phase) => {
  expect([displayPhase(job), displayPhase(job, { phase: "Running" })]).toEqual([phase, phase]);
  expect(displayPhase(job, { phase: "Waiting" })).toBe("Waiting");
});

test.each<[string, JobStatus[], string]>([
  ["only waits for approval", [{ phase: "Succeeded" }, atGate, { phase: "Waiting" }], "Waiting"],
  ["only waits for a Pod", [waits("NoReadyPods"), { phase: "Waiting" }], "Queued"],
  ["only waits for its next attempt", [{ phase: "Queued" }], "Queued"],
  ["waits for approval and for a Pod", [atGate, waits("NoReadyPods")], "Waiting"],
  ["executes a job beside a gate", [atGate, running], "Running"],
  ["is between two jobs", [{ phase: "Succeeded" }, { phase: "Waiting" }], "Running"],
  ["has a matrix that cannot start", [{ ...running, instances: 2 }, tooLarge, waits("NoReadyPods")], "Stuck"],
  ["calls a Workflow that waits for approval", [{ ...running, workflowRunName: "called" }], "Waiting"],
])("a run that %s", (_, jobs, phase) => {
  const called = (name: string) => (name === "called" ? { phase: "Running" as const, jobs: { a: atGate } } : undefined);
  expect(displayRunPhase({ phase: "Running", jobs: Object.fromEntries(jobs.entries()) }, called)).toBe(phase);
});
