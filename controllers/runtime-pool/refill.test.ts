import { expect, test } from "vitest";
import type { ReplicaSet } from "#kube/builtin.ts";
import { timed } from "#kube/testing/timed.ts";
import type { PoolChange } from "./observe.ts";
import { delayRefill, refillDelayMs } from "./refill.ts";

const take: PoolChange = { kind: "reserve", set: {} as ReplicaSet, workspace: "job" };
const refill: PoolChange = { kind: "create", replicas: 1, reason: "warm" };
const forJob: PoolChange = { kind: "create", replicas: 1, reservedFor: "other-job", reason: "job" };
const planOf = (...changes: PoolChange[]) => ({ changes });

test("a warm Pod that a job takes is replaced later, but a Pod for another job is created at once", () => {
  expect(timed(0, (time) => delayRefill(planOf(take, forJob, refill), undefined, time))).toEqual({
    changes: [take, forJob],
    nextDeadlineMs: refillDelayMs,
    refillAt: refillDelayMs,
  });
});

test("further jobs do not extend the delay", () => {
  const plan = planOf(take, refill, refill);
  expect(timed(refillDelayMs - 1, (time) => delayRefill(plan, refillDelayMs, time))).toMatchObject({
    changes: [take],
    nextDeadlineMs: 1,
  });
  expect(timed(refillDelayMs, (time) => delayRefill(plan, refillDelayMs, time))).toEqual(plan);
});

test("a pool that no job takes from is filled at once", () => {
  expect(timed(0, (time) => delayRefill(planOf(refill), undefined, time))).toEqual(planOf(refill));
});
