import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { inheritedSpec } from "./inherited.ts";

const workflowRef = { name: "sales" };
const scheduledTime = "2026-03-01T02:00:00+01:00";
const earlier = {
  metadata: { name: "sales-1", uid: "u1" },
  spec: { workflowRef, scheduledTime, inputs: { region: "eu", limit: 5, removed: true } },
} as unknown as WorkflowRun;

test("a run inherits the UID, the scheduled time and the declared inputs that it does not set", () => {
  const spec = { workflowRef, reuse: { name: "sales-1", keep: ["load"] }, inputs: { limit: 9 } };

  expect(inheritedSpec(spec, earlier, ["region", "limit", "added"])).toEqual({
    workflowRef,
    reuse: { name: "sales-1", uid: "u1", keep: ["load"] },
    inputs: { region: "eu", limit: 9 },
    scheduledTime,
  });
});

test("a run inherits the inputs that a Retry has changed", () => {
  const retried: WorkflowRun = { ...earlier, status: { phase: "Failed", inputs: { region: "us" } } };

  expect(inheritedSpec({ workflowRef }, retried, ["region"]).inputs).toEqual({ region: "us" });
});

test("a run without declared inputs gets no inputs field, which inline jobs cannot have", () => {
  expect(inheritedSpec({ workflowRef }, earlier, [])).not.toHaveProperty("inputs");
});
