import { expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { type ProgramSample, watchRunActivity } from "./run-activity.ts";

const asleep = (cpuMs: number) => ({ isRunnable: false, cpuMs });
const runnable = { isRunnable: true, cpuMs: 0 };

test.each<[string, ProgramSample | undefined, ProgramSample | undefined, number, string]>([
  ["sleeps", asleep(50), asleep(50), 100, "Waiting"],
  ["polls", asleep(50), asleep(60), 100, "Waiting"],
  ["computes between two samples", asleep(50), asleep(120), 100, "Computing"],
  ["gets no core on a busy machine", runnable, runnable, 100, "Computing"],
  ["has just started", undefined, asleep(0), 100, "Computing"],
  ["was last observed long ago", asleep(50), asleep(50), 60_000, "Computing"],
  ["has exited", runnable, undefined, 100, "NoProgram"],
])("the activity of a program that %s", (_, first, second, intervalMs, expected) => {
  const clock = new VirtualClock();
  const samples = [first, second].map((sample) => new Map(sample && [["run", sample]]));
  const activityOf = watchRunActivity(clock, () => samples.shift() ?? expect.unreachable("too many samples"));

  activityOf("run");
  activityOf("other");
  clock.advance(intervalMs);
  expect(activityOf("run")).toBe(expected);
});
