import { expect, test } from "vitest";
import type { ReplicaSet } from "#kube/builtin.ts";
import type { PoolChange } from "./observe.ts";
import { delayRefill, refillDelayMs } from "./refill.ts";

const take: PoolChange = { kind: "reserve", set: {} as ReplicaSet, workspace: "job" };
const refill: PoolChange = { kind: "create", replicas: 1 };
const forJob: PoolChange = { kind: "create", replicas: 1, reservedFor: "other-job" };
const planOf = (...changes: PoolChange[]) => ({ changes, nextDeadlineMs: undefined });

test("a warm Pod that a job takes is replaced later, but a Pod for another job is created at once", () => {
  expect(delayRefill(planOf(take, forJob, refill), undefined, 0)).toEqual({
    changes: [take, forJob],
    nextDeadlineMs: refillDelayMs,
    refillAt: refillDelayMs,
  });
});

test("further jobs do not extend the delay", () => {
  const plan = planOf(take, refill, refill);
  expect(delayRefill(plan, refillDelayMs, refillDelayMs - 1)).toMatchObject({ changes: [take], nextDeadlineMs: 1 });
  expect(delayRefill(plan, refillDelayMs, refillDelayMs)).toEqual(plan);
});

test("a pool that no job takes from is filled at once", () => {
  expect(delayRefill(planOf(refill), undefined, 0)).toEqual(planOf(refill));
});
