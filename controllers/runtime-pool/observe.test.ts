import { expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { retiringDeletionCost } from "#api/runtimes/retirement.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { timed } from "#kube/testing/timed.ts";
import { timestamp } from "#util/time.ts";
import { type ObservedState, observe, type PoolPod } from "./observe.ts";

const now = Date.parse("2026-01-01T00:00:00Z");

interface PodOptions {
  ready?: boolean;
  activeRuns?: number;
  holdsWorkspace?: boolean;
  /** Milliseconds ago. */
  drainingFor?: number;
  /** The Pod is marked so that its ReplicaSet deletes it first. */
  leaving?: boolean;
  deleting?: boolean;
  phase?: "Running" | "Failed";
}

function pod(name: string, options: PodOptions = {}): PoolPod {
  const object: Pod = {
    metadata: {
      name,
      uid: name,
      annotations: {
        ...(options.drainingFor === undefined ? {} : { [annotations.draining]: timestamp(now - options.drainingFor) }),
        ...(options.leaving ? { [annotations.deletionCost]: retiringDeletionCost } : {}),
      },
      ...(options.deleting ? { deletionTimestamp: timestamp(now) } : {}),
    },
    spec: { containers: [] },
    status: {
      phase: options.phase ?? "Running",
      conditions: [{ type: "Ready", status: (options.ready ?? true) ? "True" : "False" }],
    },
  };
  return { pod: object, activeRuns: options.activeRuns ?? 0, holdsWorkspace: options.holdsWorkspace ?? false };
}

function set(name: string, replicas: number, pods: PoolPod[]) {
  const object: ReplicaSet = {
    metadata: { uid: "uid", name },
    spec: { replicas, selector: {}, template: { spec: { containers: [] } } },
  };
  return { set: object, pods };
}

const observedState = (change: Partial<ObservedState>): ObservedState => ({
  replicas: 2,
  drainTimeoutMs: 300_000,
  current: undefined,
  old: [],
  ...change,
});

/** Summarizes each change in one word, to keep the test table readable. */
function describeChanges(observed: ObservedState): string[] {
  return timed(now, (time) => observe(observed, time)).changes.map((change) => {
    switch (change.kind) {
      case "create":
        return `create ${change.replicas}`;
      case "retire":
      case "annotate":
      case "drain":
      case "undrain":
        return `${change.kind} ${change.pod.metadata.name}`;
      case "shrink":
        return `shrink ${change.set.metadata.name} to ${change.replicas} by ${change.pods.map((pod) => pod.metadata.name)}`;
      case "grow":
        return `grow ${change.set.metadata.name} to ${change.replicas}`;
      case "retry":
      case "reserve":
      case "remove":
        return `${change.kind} ${change.set.metadata.name}`;
      default:
        return change satisfies never;
    }
  });
}

const cases: Record<string, { observed: ObservedState; want: string[] }> = {
  "a new Runtime gets a ReplicaSet with all replicas": { observed: observedState({}), want: ["create 2"] },
  "an idle Pod stays while a busy one is not ready, which its ReplicaSet would take instead": {
    observed: observedState({
      replicas: 1,
      current: set("new", 2, [pod("a", { drainingFor: 1000 }), pod("b", { ready: false, activeRuns: 1 })]),
    }),
    want: [],
  },
  "it is deleted when the drain period has expired": {
    observed: observedState({
      replicas: 1,
      current: set("new", 2, [pod("a", { drainingFor: 300_000 }), pod("b", { ready: false, activeRuns: 1 })]),
    }),
    want: ["shrink new to 1 by a"],
  },
  "a pool in its desired state is unchanged": {
    observed: observedState({ current: set("new", 2, [pod("a"), pod("b", { activeRuns: 1 })]) }),
    want: [],
  },
  "old Pods keep working until new ones are ready": {
    observed: observedState({
      current: set("new", 2, [pod("c", { ready: false }), pod("d", { ready: false })]),
      old: [set("old", 2, [pod("a"), pod("b")])],
    }),
    want: [],
  },
  "each new Pod that is ready lets one old Pod drain": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d", { ready: false })]),
      old: [set("old", 2, [pod("a"), pod("b")])],
    }),
    want: ["drain b"],
  },
  "a draining new Pod is not a replacement": {
    observed: observedState({
      replicas: 1,
      current: set("new", 2, [pod("c", { drainingFor: 10, activeRuns: 1 }), pod("d", { ready: false })]),
      old: [set("old", 1, [pod("a")])],
    }),
    want: [],
  },
  "an old Pod that is not ready does not wait for its successor": {
    observed: observedState({
      current: set("new", 2, [pod("c", { ready: false }), pod("d", { ready: false })]),
      old: [set("old", 2, [pod("a", { ready: false }), pod("b")])],
    }),
    want: ["drain a"],
  },
  "a Pod is marked first and removed in a later pass": {
    observed: observedState({ current: set("new", 2, [pod("c"), pod("d")]), old: [set("old", 1, [pod("a")])] }),
    want: ["drain a"],
  },
  "a drained Pod without Runs and workspaces is removed": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d")]),
      old: [set("old", 2, [pod("a", { drainingFor: 10 }), pod("b", { drainingFor: 10, activeRuns: 1 })])],
    }),
    want: ["shrink old to 1 by a"],
  },
  "a draining Pod with a workspace in use stays": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d")]),
      old: [set("old", 1, [pod("a", { drainingFor: 10, holdsWorkspace: true })])],
    }),
    want: [],
  },
  "a busy Pod is removed after the drain timeout": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d")]),
      old: [set("old", 1, [pod("a", { drainingFor: 300_000, activeRuns: 1 })])],
    }),
    want: ["shrink old to 0 by a"],
  },
  "an old ReplicaSet does not replace a Pod that died": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d", { ready: false })]),
      old: [set("old", 2, [pod("a"), pod("b", { phase: "Failed" })])],
    }),
    want: ["shrink old to 1 by "],
  },
  "an empty old ReplicaSet is removed": {
    observed: observedState({ current: set("new", 2, [pod("c"), pod("d")]), old: [set("old", 0, [])] }),
    want: ["remove old"],
  },
  "scaling up grows the ReplicaSet": {
    observed: observedState({ replicas: 4, current: set("new", 2, [pod("a"), pod("b")]) }),
    want: ["grow new to 4"],
  },
  "scaling up removes drain marks before it creates Pods": {
    observed: observedState({
      replicas: 3,
      current: set("new", 2, [pod("a"), pod("b", { drainingFor: 10, activeRuns: 1 })]),
    }),
    want: ["undrain b", "grow new to 3"],
  },
  "scaling down drains the emptiest Pod, one without a workspace before one with": {
    observed: observedState({
      replicas: 1,
      current: set("new", 3, [
        pod("a", { activeRuns: 2 }),
        pod("b", { holdsWorkspace: true }),
        pod("c", { activeRuns: 1 }),
      ]),
    }),
    want: ["drain c", "drain a"],
  },
  "scaling down takes a Pod that is not ready first": {
    observed: observedState({ replicas: 1, current: set("new", 2, [pod("a"), pod("b", { ready: false })]) }),
    want: ["drain b"],
  },
  "a drained surplus Pod is removed": {
    observed: observedState({ replicas: 1, current: set("new", 2, [pod("a"), pod("b", { drainingFor: 10 })]) }),
    want: ["shrink new to 1 by b"],
  },
  "a released Pod that still exists is neither reused nor released again": {
    observed: observedState({
      replicas: 1,
      current: set("new", 1, [pod("a"), pod("b", { drainingFor: 10, leaving: true })]),
    }),
    want: [],
  },
  "a released old Pod that still exists is not released again": {
    observed: observedState({
      current: set("new", 2, [pod("c"), pod("d")]),
      old: [
        set("old", 1, [pod("a", { drainingFor: 10, leaving: true }), pod("b", { drainingFor: 10, activeRuns: 1 })]),
      ],
    }),
    want: [],
  },
  "the pool scales up while a released Pod still exists": {
    observed: observedState({
      replicas: 2,
      current: set("new", 1, [pod("a"), pod("b", { drainingFor: 10, leaving: true })]),
    }),
    want: ["grow new to 2"],
  },
  "a released Pod that will not be deleted is reused": {
    observed: observedState({
      replicas: 2,
      current: set("new", 2, [pod("a"), pod("b", { drainingFor: 10, leaving: true })]),
    }),
    want: ["undrain b"],
  },
  "scaling down removes replicas without a Pod before it drains a Pod": {
    observed: observedState({ replicas: 2, current: set("new", 3, [pod("a"), pod("b")]) }),
    want: ["shrink new to 2 by "],
  },
  "replicas without a Pod are removed while a Pod drains": {
    observed: observedState({
      replicas: 1,
      current: set("new", 4, [pod("a"), pod("b", { drainingFor: 10, activeRuns: 1 })]),
    }),
    want: ["shrink new to 2 by "],
  },
  "replicas that were never created are no longer requested": {
    observed: observedState({ replicas: 1, current: set("new", 3, []) }),
    want: ["shrink new to 1 by "],
  },
  "a pool scaled to zero drains everything": {
    observed: observedState({ replicas: 0, current: set("new", 1, [pod("a", { activeRuns: 1 })]) }),
    want: ["drain a"],
  },
};

test.each(Object.entries(cases))("%s", (_, { observed, want }) => {
  expect(describeChanges(observed)).toEqual(want);
});

test("the next pass is due when the earliest drain ends", () => {
  const observed = observedState({
    current: set("new", 2, [pod("c"), pod("d")]),
    old: [
      set("old", 2, [pod("a", { drainingFor: 1000, activeRuns: 1 }), pod("b", { drainingFor: 5000, activeRuns: 1 })]),
    ],
  });
  expect(timed(now, (time) => observe(observed, time)).nextDeadlineMs).toBe(295_000);
});
