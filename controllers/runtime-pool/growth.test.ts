import { expect, test } from "vitest";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { timed } from "#kube/testing/timed.ts";
import { limitGrowth, type ObservedGrowth, type RunActivity } from "./growth.ts";
import type { ScaledPod } from "./observed-scaling.ts";

const now = Date.parse("2026-07-06T12:00:00Z");
const unlimited = Number.POSITIVE_INFINITY;

/** A pool whose Pods each have four full slots. */
interface Pool {
  readonly pods?: number;
  readonly ready?: "True" | "False";
  /** How long each Run of a Pod has been running. The Runs of the other slots have yet to start. */
  readonly runAgesMs?: readonly number[];
  readonly jobAgeMs?: number;
  readonly waitingPods?: number;
  readonly queueAgeMs?: number;
  /** On a local cluster, what each Run is doing. Undefined stands for a session. */
  readonly activities?: readonly (RunActivity | undefined)[];
  readonly cores?: number;
  readonly runCount?: number;
}

function observe(pool: Pool): ObservedGrowth {
  const { pods = 1, ready = "True", runAgesMs = [], jobAgeMs = 0, waitingPods = 14, queueAgeMs = 0 } = pool;
  const { activities, cores = 2, runCount = 4 } = pool;
  const pod = {
    pod: { metadata: {}, status: { phase: "Running", conditions: [{ type: "Ready", status: ready }] } },
    starts: runAgesMs.map((ageMs, at) => ({ run: now - ageMs, job: now - jobAgeMs, task: activities?.[at] })),
  } as unknown as ScaledPod;
  return {
    queue: { since: now - queueAgeMs, replicas: pods },
    waitingPods,
    pods: Array(pods).fill(pod),
    runCounts: Array(pods).fill(runCount),
    machine: activities && { cores, slotsPerPod: 4, activityOf: (task) => task as RunActivity },
  };
}

const all = (ageMs: number) => Array(4).fill(ageMs);

test.each<[string, Pool, number]>([
  ["Runs that have yet to start", {}, 1],
  ["Runs that have lasted less than a second", { runAgesMs: all(999) }, 1],
  ["Runs that have lasted a second", { runAgesMs: all(1000) }, 5],
  ["Runs that have lasted two seconds", { runAgesMs: all(2000) }, 9],
  ["ten Pods whose Runs have lasted a second", { pods: 10, runAgesMs: all(1000) }, 14],
  ["long Runs", { runAgesMs: all(5000) }, unlimited],
  ["mostly long Runs", { runAgesMs: [6000, 10, 6000, 6000] }, unlimited],
  ["one long Run among short Runs", { runAgesMs: [6000, 10, 10, 10] }, 1],
  ["one long Run, and other Runs that have yet to start", { runAgesMs: [6000] }, 1],
  ["long jobs with short steps", { runAgesMs: all(10), jobAgeMs: 60_000 }, 5],
  ["Runs on a node whose clock is ahead", { runAgesMs: all(-60_000) }, unlimited],
  ["a long queue of short Runs", { runAgesMs: all(300), waitingPods: 1000 }, 20],
  ["work that has waited behind short Runs for two minutes", { pods: 30, queueAgeMs: 120_000 }, 32],
  ["no Pods", { pods: 0 }, 5],
  ["no ready Pod", { ready: "False" }, 5],
])("the limit of a pool that has %s", (_, pool, expected) => {
  expect(limitGrowth(observe(pool), reconcileTime(now))).toBe(expected);
});

const computing: RunActivity[] = Array(4).fill("Computing");
const computingAnd = (other: RunActivity | undefined) => [...computing.slice(1), other];

test.each<[string, Pool, number]>([
  ["Runs that use the CPU", { runAgesMs: all(9000), activities: computing }, 1],
  ["Runs that use the CPU, and more cores than slots", { runAgesMs: all(9000), activities: computing, cores: 10 }, 3],
  ["a long queue of short Runs", { runAgesMs: all(300), waitingPods: 1000, activities: Array(4).fill("NoProgram") }, 1],
  ["long jobs with short steps", { runAgesMs: all(10), jobAgeMs: 60_000, activities: computingAnd("NoProgram") }, 1],
  ["a Run that sleeps", { runAgesMs: all(1000), activities: computingAnd("Waiting") }, 5],
  ["a session", { runAgesMs: all(1000), activities: computingAnd(undefined) }, 5],
  ["a long download", { runAgesMs: all(5000), activities: computingAnd("NoProgram") }, unlimited],
  ["free slots that the waiting work cannot use", { runAgesMs: [1000], runCount: 1, activities: computing }, 5],
  ["started no Run for a minute", { runAgesMs: all(60_000), activities: computing }, 2],
  [
    "started a Run recently",
    { runAgesMs: [60_000, 60_000, 60_000, 10], activities: computing, queueAgeMs: 600_000 },
    1,
  ],
])("the limit of a pool on one machine that has %s", (_, pool, expected) => {
  expect(limitGrowth(observe(pool), reconcileTime(now))).toBe(expected);
});

test.each<[string, Pool, number | undefined]>([
  ["Runs that may stop using the CPU", { runAgesMs: all(5000), activities: computing }, 100],
  ["short Runs", { runAgesMs: all(10) }, 250],
  ["a thousand Pods with short Runs", { pods: 1000, runAgesMs: all(10) }, 1000],
  ["long Runs, which have no limit", { runAgesMs: all(5000) }, undefined],
])("the next check of a pool that has %s", (_, pool, expected) => {
  expect(timed(now, (time) => ({ limit: limitGrowth(observe(pool), time) })).nextDeadlineMs).toBe(expected);
});
