import { expect, test } from "vitest";
import type { StepPhase } from "#api/kinds/workflow-run.ts";
import { hasStopped } from "./chain.ts";

const steps = (...phases: StepPhase[]) => ({ steps: phases.map((phase) => ({ name: "s", phase })) });
const after = (cleanupUsedMs: number) =>
  ({ stopping: [{ cleanupUsedMs, steps: ["Cancelled"], hasFiles: true, isTerminating: false }] }) as const;

test("a stopping chain ends as soon as no step is running or has yet to clean up", () => {
  expect(hasStopped(steps("Stopping", "Waiting"), after(300_000))).toBe(false);
  expect(hasStopped(steps("Cancelled", "Waiting"), after(300_000))).toBe(true);
  expect(hasStopped(steps("Cancelled", "Waiting"), after(299_999))).toBe(false);
});
