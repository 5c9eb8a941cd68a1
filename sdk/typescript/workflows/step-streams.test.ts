import { expect, test } from "vitest";
import type { ClientContext } from "#sdk/context.ts";
import type { StepRun } from "./step-runs.ts";
import { StepStreams } from "./step-streams.ts";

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
