import { expect, test } from "vitest";
import type { ReplicaSet } from "#kube/builtin.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { timestamp } from "#util/time.ts";
import { allowedGrowth } from "./growth.ts";
import type { ScaledPod } from "./observed-scaling.ts";

const now = Date.parse("2026-07-06T12:00:00Z");

interface Pool {
  readonly pods: number;
  readonly podAgeMs?: number;
  /** How long each Run of a Pod has been running. */
  readonly runAgesMs?: readonly number[];
  /** The jobs of a Pod that are between two steps. */
  readonly booked?: number;
}

function poolOf({ pods, podAgeMs = 60_000, runAgesMs = [], booked = 0 }: Pool) {
  const pod = {
    pod: { metadata: { creationTimestamp: timestamp(now - podAgeMs) } },
    runs: runAgesMs.map(() => ({})),
    booked: Array.from({ length: booked }, () => ({})),
    startTimes: runAgesMs.map((ageMs) => now - ageMs),
  } as unknown as ScaledPod;
  return { set: { spec: { replicas: pods } } as ReplicaSet, pods: Array.from({ length: pods }, () => pod) };
}

test.each<[string, Pool, number]>([
  ["a few slots with brief Runs", { pods: 2, runAgesMs: [100, 100, 100, 100] }, 8],
  ["Pods that were just added", { pods: 5, podAgeMs: 10_000, runAgesMs: [100] }, 3],
  ["many slots with brief Runs", { pods: 6, runAgesMs: [100, 100, 100, 100] }, 0],
  ["many slots whose jobs are between two steps", { pods: 6, runAgesMs: [100], booked: 3 }, 0],
  ["many slots with Runs of a few seconds", { pods: 12, runAgesMs: [100, 100, 2000, 3000] }, 8],
  ["many slots with long Runs", { pods: 12, runAgesMs: [100, 6000, 6000, 6000] }, Number.POSITIVE_INFINITY],
  ["many Pods that cannot take the waiting Runs", { pods: 30 }, 8],
])("the growth of a pool that has %s", (_, pool, expected) => {
  expect(allowedGrowth(poolOf(pool), reconcileTime(now))).toBe(expected);
});
