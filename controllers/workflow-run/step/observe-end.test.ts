import { expect, test } from "vitest";
import type { StepPhase } from "#api/kinds/workflow-run.ts";
import { hasStopped } from "./observe-end.ts";

const steps = (...phases: StepPhase[]) => phases.map((phase) => ({ name: "s", phase }));

test("a stopping chain ends as soon as no step is running or has yet to clean up", () => {
  expect(hasStopped(steps("Stopping", "Waiting"), "ends")).toBe(false);
  expect(hasStopped(steps("Cancelled", "Waiting"), "ends")).toBe(true);
  expect(hasStopped(steps("Cancelled", "Waiting"), "cleans up")).toBe(false);
});
