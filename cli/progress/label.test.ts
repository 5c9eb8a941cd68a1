import { expect, test } from "vitest";
import { aRun, aStepRun, aWorkflowRun } from "../testing/objects.ts";
import { labelOf } from "./label.ts";

test("a step is labelled with its job and name, and a Run with its name", () => {
  const step = aStepRun("ci-1", "build", "test", { phase: "Running" });
  expect(labelOf(step, false)).toBe("build/test");
  expect(labelOf(step, true)).toBe("ci-1 build/test");
  expect(labelOf(aRun("hello", undefined), true)).toBe("hello");
});

test("the label of a step in a called workflow starts with the calling jobs", () => {
  const step = aStepRun("ci-1-call", "build", "test", { phase: "Running" });
  const { metadata } = aStepRun("ci-1", "call", "none", { phase: "Running" });
  const run = aWorkflowRun("ci-1-call", {});
  const used = new Map([["ci-1-call", { ...run, metadata: { ...metadata, name: "ci-1-call" } }]]);
  expect(labelOf(step, false, used)).toBe("call/build/test");
  expect(labelOf(step, true, used)).toBe("ci-1 call/build/test");
});

test("copied labels do not make a Run a step", () => {
  const step = aStepRun("ci-1", "build", "test", { phase: "Running" });
  expect(labelOf({ ...step, metadata: { ...step.metadata, ownerReferences: [] } }, false)).toBe("ci-1-build-test");
});
