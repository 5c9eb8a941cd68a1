import { expect, test } from "vitest";
import { aRun, at, aWorkflowRun, start } from "../testing/objects.ts";
import { type FrameOptions, frame } from "./frame.ts";
import type { View } from "./view.ts";

const options: FrameOptions = { now: start + 5000, color: false, columns: 80, rows: 24, orderOf: () => undefined };

const view: View = {
  workflowRuns: [
    aWorkflowRun("ci-1", {
      build: {
        phase: "Running",
        startTime: at(1),
        reason: "WorkspaceNotBound",
        message: "job waits",
        steps: [
          { name: "a", phase: "Running", startTime: at(1), reason: "WorkspaceNotBound", message: "step waits" },
          { name: "b", phase: "Waiting" },
        ],
      },
      test: {
        phase: "Failed",
        reason: "ArtifactMissing",
        message: "no artifact x",
        startTime: at(0),
        completionTime: at(1),
      },
    }),
  ],
  runs: [aRun("hello", { phase: "Running", startTime: at(3) })],
  waits: [{ label: "build/a", reason: "WorkspaceNotBound", text: "no Pod" }],
};

test("a frame shows workflow trees, Runs and long waits", () => {
  expect(frame(view, options)).toEqual([
    "◌ ci-1  Queued  0/2 jobs, 1 failed",
    "├─ ✖ test  Failed  1s",
    "│     ArtifactMissing: no artifact x",
    "└─ ◌ build  Queued",
    "   ├─ ◌ a  Queued",
    "   └─ · b  Waiting",
    "● hello  Running  2s",
    "build/a is waiting: WorkspaceNotBound: no Pod",
  ]);
});

test("jobs stay in dependency order", () => {
  const lines = frame(view, { ...options, orderOf: (name) => (name === "ci-1" ? ["build", "test"] : undefined) });
  expect(lines.filter((line) => /^[├└]/.test(line)).map((line) => line.split(" ")[2])).toEqual(["build", "test"]);
});

test("no line reaches the last column", () => {
  for (const line of frame(view, { ...options, columns: 20 })) expect([...line].length).toBeLessThan(20);
});

test("a small terminal shows the last lines and the number of hidden lines", () => {
  expect(frame(view, { ...options, rows: 5 })).toEqual([
    "… 3 more lines above",
    "└─ ◌ build  Queued",
    "● hello  Running  2s",
    "build/a is waiting: WorkspaceNotBound: no Pod",
  ]);
  expect(frame(view, { ...options, rows: 1, columns: 1 })).toHaveLength(1);
});

test("waits are colored when colors are enabled", () => {
  expect(frame(view, { ...options, color: true }).at(-1)).toBe(
    "\u001b[33mbuild/a is waiting: WorkspaceNotBound: no Pod\u001b[0m",
  );
});

test("a waiting gate shows its message once", () => {
  const gate = { phase: "Suspended", reason: "WaitsForResume", message: "Ship it?" } as const;
  const run = aWorkflowRun("ci-1", { prod: { ...gate, steps: [{ name: "approve", ...gate }] } });
  expect(frame({ workflowRuns: [run], runs: [], waits: [] }, options).slice(1)).toEqual([
    "└─ ‖ prod  Suspended",
    "   └─ ‖ approve  Suspended",
    "         WaitsForResume: Ship it?",
  ]);
});
