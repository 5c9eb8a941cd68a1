import { expect, test } from "vitest";
import type { PlannedJob } from "#api/kinds/workflow-reuse.ts";
import { describeKeptItems } from "#workflows/reuse/keepable-items.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { aWorkflowRun } from "../testing/objects.ts";
import { dryRunLines, planLines } from "./plan-lines.ts";

const kept = (id: string, ...changes: string[]): PlannedJob => ({ id, decision: "Keep", message: "", changes });

test("kept jobs that have the same changes share one warning", () => {
  const jobs = [kept("load", "a.py", "b.py"), kept("train", "a.py"), kept("score", "b.py", "a.py")];
  const lines = dryRunLines({ name: "first", uid: "1", attempt: 1, jobs }, aWorkflowRun("second", {}, "Running"));

  expect(lines.filter((line) => line.startsWith("Warning"))).toEqual([
    "Warning: changes to a.py and b.py may affect the kept results of jobs load and score.",
    "Warning: changes to a.py may affect the kept result of job train.",
  ]);
});

test("the advice does not repeat the kept items of a batch job", () => {
  const send: PlannedJob = {
    ...kept("send", "send.py"),
    decision: "Run",
    message: describeKeptItems(1),
    keptItems: { batchName: "first-send", runAttempt: 1 },
  };
  const jobs = [kept("load", "send.py"), send];
  const lines = dryRunLines({ name: "first", uid: "1", attempt: 1, jobs }, aWorkflowRun("second", {}, "Running"));

  expect(lines.filter((line) => /^(Warning|To run)/.test(line))).toEqual([
    "Warning: 1 kept item of job send ran before the change to send.py.",
    "Warning: changes to send.py may affect the kept result of job load.",
    "To run it, add --rerun load.",
  ]);
});

test("a brief plan names every job that runs, and folds the kept jobs", () => {
  const running = [..."abcd"].map((id): PlannedJob => ({ id, decision: "Run", message: "it failed" }));
  const valid = [..."efgh"].map((id): PlannedJob => ({ id, decision: "Keep", message: "it succeeded" }));
  const reuse = { name: "first", uid: "1", attempt: 1, jobs: [...running, ...valid] };
  const run = { ...aWorkflowRun("second", {}, "Running"), status: { phase: "Running" as const, reuse } };
  const cluster = { env: { invokedAs: "krt" }, namespace: "default" } as ClusterContext;

  expect(planLines(run, cluster, { isBrief: true }).slice(1)).toEqual([
    ...running.map(({ id }) => `  run   ${id}             it failed`),
    "  keep  e and 3 more  it succeeded",
  ]);
});
