import { expect, test } from "vitest";
import type { Condition } from "#api/meta.ts";
import { statusLines } from "./state.ts";

const time = "2026-01-01T00:00:00Z";
const condition = (type: string, status: "True" | "False", reason: string): Condition => ({
  type,
  status,
  reason,
  message: "1 of 4 Pods are ready",
  lastTransitionTime: time,
});
const unavailable = condition("Available", "False", "MinimumReplicasUnavailable");
const progressing = (reason: string) => condition("Progressing", "True", reason);

function explain(...conditions: Condition[]): string {
  const metadata = { uid: "uid", name: "z", creationTimestamp: time };
  return statusLines("Runtime", { metadata, status: { conditions } }, Date.parse(time)).join("\n");
}

test("a growing Runtime is scaling up, and you are not asked to check its Pods", () => {
  const text = explain(unavailable, progressing("ScalingUp"));
  expect(text).toMatch(/^Runtime z is scaling up .*\n {2}ScalingUp, first seen 0s ago: 1 of 4 Pods are ready/);
  expect(text).not.toContain("Check the Runtime's Pods");
});

test.each([
  ["scaling down", [progressing("ScalingDown")]],
  ["replacing its Pods", [progressing("RolloutInProgress")]],
  ["not healthy", [unavailable]],
  ["not healthy", [unavailable, progressing("RolloutInProgress")]],
  ["not healthy", [unavailable, progressing("ScalingUp"), condition("Degraded", "True", "PodsFailing")]],
  ["available", [condition("Available", "True", "MinimumReplicasAvailable")]],
])("a Runtime is described as %s (case %#)", (state, conditions) => {
  expect(explain(...conditions)).toContain(`Runtime z is ${state} (`);
});
