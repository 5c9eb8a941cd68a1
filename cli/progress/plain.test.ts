import { expect, test } from "vitest";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { Capture } from "../testing/capture.ts";
import { aRun } from "../testing/objects.ts";
import { PlainDisplay } from "./plain.ts";
import type { View } from "./view.ts";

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
