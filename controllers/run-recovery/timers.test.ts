import { expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { restoreRun, runMachine } from "#machines/run/machine.ts";
import { timestamp } from "#util/time.ts";
import { recoveryObservers } from "./observe.ts";

const now = Date.parse("2026-01-01T00:00:00Z");

function deadline(
  spec: { timeout?: string },
  deletion: { deletionTimestamp?: string } = {},
  phase: RunStatus["phase"] = "Running",
): number | undefined {
  const run = { metadata: { uid: "uid", name: "r" }, spec: { runtime: "bash", ...spec } };
  const pod = { metadata: { uid: "u1", name: "p", ...deletion }, spec: { containers: [] } };
  const time = reconcileTime(now);
  const observed = { run, pod, runtimeExists: true, runningSince: now, ...time };
  nextEvent(runMachine, restoreRun({ phase, assignedPodUID: "u1" }), recoveryObservers, observed, "controller");
  return time.nextDeadline();
}

test.each(["Scheduled", "Running", "Ready"] as const)(
  "a %s Run is checked again when its Pod should have terminated",
  (phase) => {
    expect(deadline({}, { deletionTimestamp: timestamp(now) }, phase)).toBe(now + 30_000);
  },
);

test("the next pass is due at the earliest deadline", () => {
  expect(deadline({ timeout: "5s" }, { deletionTimestamp: timestamp(now) })).toBe(now + 30_000);
  expect(deadline({ timeout: "5s" })).toBe(now + 5000 + 60_000);
  expect(deadline({})).toBeUndefined();
});
