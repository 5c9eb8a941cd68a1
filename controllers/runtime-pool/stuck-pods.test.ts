import { expect, test } from "vitest";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { timed } from "#kube/testing/timed.ts";
import { timestamp } from "#util/time.ts";
import { observeStuckPods } from "./stuck-pods.ts";

function planOf({
  unreadyAt = 10_000,
  now = 100_000,
  replicas = 1,
  restartCount = 0,
  holder = undefined as string | undefined,
}) {
  const status = {
    phase: "Running",
    conditions: [{ type: "Ready", status: "False", lastTransitionTime: timestamp(unreadyAt) }],
    initContainerStatuses: [
      { name: "runtimed", ready: false, restartCount, state: { running: { startedAt: timestamp(1000) } } },
    ],
  };
  const pods = [{ pod: { metadata: { name: "p" }, status } as Pod, activeRuns: 0, holdsWorkspace: false, holder }];
  return timed(now, (time) => observeStuckPods({ set: { spec: { replicas } } as ReplicaSet, pods }, time));
}

test("an empty Pod that stays unready is replaced", () => {
  expect(planOf({ now: 99_000 })).toEqual({ changes: [], nextDeadlineMs: 1000 });
  expect(planOf({}).changes).toMatchObject([{ kind: "shrink", replicas: 0, onlyIfIdle: true }]);
});

test("an empty Pod whose restarted agent stays unready is replaced", () => {
  const restarted = { unreadyAt: 0, restartCount: 1 };
  expect(planOf({ ...restarted, now: 90_000 })).toEqual({ changes: [], nextDeadlineMs: 1000 });
  expect(planOf(restarted).changes).toMatchObject([{ kind: "shrink", replicas: 0, onlyIfIdle: true }]);
});

test.for([
  ["it has a workspace", { holder: "workspace data" }],
  ["it has never been ready", { unreadyAt: 0 }],
  ["another replica is missing", { replicas: 2 }],
] as const)("an unready Pod is kept if %s", ([, change]) => {
  expect(planOf(change)).toEqual({ changes: [], nextDeadlineMs: undefined });
});
