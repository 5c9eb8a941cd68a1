import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { at, aWorkflowRun } from "#cli/testing/objects.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { StepRun } from "./step-runs.ts";
import { StepStreams } from "./step-streams.ts";
import { noneUsed } from "./used-runs.ts";

const step = (runName: string, attempt: number, earlier: boolean): StepRun => ({
  runName,
  path: ["call", runName],
  label: runName,
  job: "call",
  attempt,
  earlier,
  unconfirmed: false,
});

test("a job that a continued call has kept is shown with the attempt in which it ran", async () => {
  const shown: string[] = [];
  const streams = new StepStreams(async ({ runName }) => void shown.push(runName), {} as ClientContext);

  await streams.earlier([
    step("load", 1, false),
    step("first", 1, true),
    step("second", 2, true),
    step("third", 3, false),
  ]);

  expect(shown).toEqual(["load", "first", "second"]);
});

test("the log of a queued step is opened when the step gets a slot, or ends without one", async () => {
  const shown: string[] = [];
  const streams = new StepStreams(async ({ runName }) => void shown.push(runName), {} as ClientContext);
  const job = (runName: string, phase: "Running" | "Cancelled", rest: Partial<JobStatus> = {}): JobStatus => ({
    phase,
    steps: [{ name: "test", phase, runName, startTime: at(0) }],
    ...rest,
  });
  const queued = { queuedSince: at(0) };

  const before = { a: job("a", "Running"), b: job("b", "Running", queued), c: job("c", "Running", queued) };
  streams.current(aWorkflowRun("ci", before), noneUsed);
  await streams.ended();
  expect(shown).toEqual(["a"]);

  const after = { ...before, b: job("b", "Running"), c: job("c", "Cancelled", queued) };
  streams.current(aWorkflowRun("ci", after), noneUsed);
  await streams.ended();
  expect(shown).toEqual(["a", "b", "c"]);
});
