import { expect, test } from "vitest";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import type { ReplicaSet } from "#kube/builtin.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { timestamp } from "#util/time.ts";
import { allowedGrowth, type ObservedGrowth } from "./growth.ts";
import type { ScaledPod } from "./observed-scaling.ts";

const now = Date.parse("2026-07-06T12:00:00Z");
const capacity = { runs: 4, memory: 512 };
const unlimited = Number.POSITIVE_INFINITY;

interface Pool {
  readonly pods: number;
  readonly podAgeMs?: number;
  /** How long each Run of a Pod has been running. */
  readonly runAgesMs?: readonly number[];
  /** The Runs that the whole pool has finished. */
  readonly finished?: { readonly count: number; readonly durationMs: number; readonly agoMs?: number };
  readonly requests?: Amounts;
}

function poolOf({ pods, podAgeMs = 45_000, runAgesMs = [], finished, requests = { runs: 1 } }: Pool): ObservedGrowth {
  const pod = {
    pod: { metadata: { creationTimestamp: timestamp(now - podAgeMs) } },
    running: runAgesMs.map((ageMs) => ({ since: now - ageMs, requests })),
  } as unknown as ScaledPod;
  const { count = 0, durationMs = 0, agoMs = 0 } = finished ?? {};
  return {
    capacity,
    current: { set: { spec: { replicas: pods } } as ReplicaSet, pods: Array.from({ length: pods }, () => pod) },
    finished: Array.from({ length: count }, () => ({ seenAt: now - agoMs, durationMs, requests })),
  };
}

const trivial = { count: 70, durationMs: 300 };
const seconds = { count: 52, durationMs: 1000 };

test.each<[string, Pool, number]>([
  ["one Pod and no results yet", { pods: 1 }, 7],
  ["a few Pods with trivial Runs", { pods: 5, finished: trivial }, 3],
  ["many Pods with trivial Runs", { pods: 8, finished: trivial }, 0],
  ["trivial Runs that a busy API server makes last", { pods: 8, finished: { count: 20, durationMs: 1500 } }, 0],
  ["one Run that is stuck among trivial Runs", { pods: 1, runAgesMs: [6000], finished: trivial }, 7],
  ["many Pods with Runs of a second", { pods: 8, finished: seconds }, 5],
  ["Runs that each take a whole Pod", { pods: 8, finished: trivial, requests: { runs: 1, memory: 512 } }, 8],
  ["only old results", { pods: 8, finished: { ...seconds, agoMs: 5000 } }, 0],
  ["Pods that were just added", { pods: 5, podAgeMs: 10_000, finished: seconds }, 3],
  ["long Runs", { pods: 12, podAgeMs: 10_000, runAgesMs: [100, 6000, 6000, 6000] }, unlimited],
  ["long Runs among trivial Runs", { pods: 8, runAgesMs: [6000, 6000, 6000], finished: trivial }, unlimited],
  ["Runs on a node whose clock is ahead", { pods: 8, runAgesMs: [-60_000] }, unlimited],
  ["long Runs that end", { pods: 1, runAgesMs: [6000], finished: { count: 3, durationMs: 6000 } }, unlimited],
  ["many old Pods that cannot take the waiting Runs", { pods: 30, podAgeMs: 60_000, finished: trivial }, 1],
])("the growth of a pool that has %s", (_, pool, expected) => {
  expect(allowedGrowth(poolOf(pool), reconcileTime(now))).toBe(expected);
});
