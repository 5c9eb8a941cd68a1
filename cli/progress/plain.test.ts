import { expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Capture } from "../testing/capture.ts";
import { aRun, at, aWorkflowRun } from "../testing/objects.ts";
import { PlainDisplay } from "./plain.ts";
import type { View } from "./view.ts";
import { longWaitMs } from "./waits.ts";

const running: View = { workflowRuns: [], runs: [aRun("hello", { phase: "Running" })], waits: [] };
const ended: View = { workflowRuns: [], runs: [aRun("hello", { phase: "Succeeded" })], waits: [] };

function setup(color = false) {
  const out = new Capture({ color });
  const clock = new VirtualClock();
  return { out, clock, display: new PlainDisplay(out, clock) };
}

test("output that arrives just after a phase change is printed before it", () => {
  const { out, clock, display } = setup();
  display.update(running);
  clock.advance(100);
  display.update(ended);
  display.log({ label: "hello", stream: "stdout", text: "last words" });
  clock.advance(100);
  expect(out.take()).toEqual(["hello Running", "hello | last words", "hello Succeeded"]);
});

function firstStep(queuedSince?: string): View {
  const steps = [{ name: "a", phase: "Running" as const }];
  const build = { phase: "Running" as const, steps, ...(queuedSince && { queuedSince }) };
  return { workflowRuns: [aWorkflowRun("ci-1", { build })], runs: [], waits: [] };
}

test.each([
  ["a short wait for capacity is not printed", longWaitMs - 1, ["build/a Running"]],
  ["a long wait for capacity is printed", longWaitMs, ["build/a Running", "build/a Queued", "build/a Running"]],
])("%s", (_, waitMs, lines) => {
  const { out, clock, display } = setup();
  display.update(firstStep());
  display.update(firstStep(at(0)));
  clock.advance(waitMs);
  display.update(firstStep());
  clock.advance(2 * longWaitMs);
  expect(out.take()).toEqual(lines);
});

test("a step that is already queued is printed at once", () => {
  const { out, display } = setup();
  display.update(firstStep(at(0)));
  display.update(firstStep());
  display.end();
  expect(out.take()).toEqual(["build/a Queued", "build/a Running"]);
});

test("a note is printed after the changes that preceded it", () => {
  const { out, display } = setup();
  display.update(running);
  display.note("Interrupted");
  expect(out.take()).toEqual(["hello Running", "Interrupted"]);
});

test("nothing is held back at the end, and no timer is left", () => {
  const { out, clock, display } = setup();
  display.update(running);
  display.end();
  expect(out.take()).toEqual(["hello Running"]);
  expect(clock.pending).toBe(0);
});

test("output is written unchanged, and system messages are marked", () => {
  const { out, display } = setup();
  display.log({ label: "a/b", stream: "stderr", text: "\u001b[31mred" });
  display.log({ label: "a/b", stream: "system", text: "records were lost" });
  expect(out.take()).toEqual(["a/b | \u001b[31mred", "a/b * records were lost"]);
});

test("labels are dimmed when colors are enabled", () => {
  const { out, display } = setup(true);
  display.log({ label: "a/b", stream: "stdout", text: "x" });
  expect(out.take()).toEqual(["\u001b[2ma/b | \u001b[0mx"]);
});
