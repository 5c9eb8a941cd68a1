/** Checks what the controller of workspaces concludes from its caches, and which changes wake it. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { retiringDeletionCost } from "#api/runtimes/retirement.ts";
import { makePod, makeReplicaSet, makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import type { Lease, Pod } from "#kube/builtin.ts";
import { Caches, named, ownedBy, queuedBy } from "#test/support/caches.ts";
import { forAll, keyOfTable, oneOf, rarely, usually } from "#test/support/for-all.ts";
import { hasDestination, needsDestination } from "./destination.ts";
import { evictionRequestFor } from "./eviction.ts";
import { createPersistentWorkspace } from "./index.ts";

const time = "2026-01-01T00:00:00Z";
const boundTo = (pod: string) => ({ phase: "Bound", boundPod: pod, boundPodUID: `uid-${pod}` }) as const;

function marked(pod: Pod, marks: Record<string, string>): Pod {
  return { ...pod, metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, ...marks } } };
}

const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;

function runtimeWith(spec: Partial<RuntimeSpec>, generation = 1): Runtime {
  const runtime = makeRuntime("bash", { runs: 3 });
  return { metadata: { ...runtime.metadata, generation }, spec: { ...runtime.spec, artifactStore, ...spec } };
}

const cordons = fc.record({
  hasPod: usually,
  isCordoned: usually,
  isOfJob: usually,
  hasTtl: rarely,
  isDedicated: rarely,
  phase: oneOf("Bound", "Bound", "Bound", "Lost"),
  saves: oneOf(true, true, true, false, undefined),
});

test("only a running job that can be saved waits on a cordoned node for another Pod", () =>
  forAll(cordons, 300, ({ hasPod, isCordoned, isOfJob, hasTtl, isDedicated, phase, saves }) => {
    const caches = new Caches();
    const marks: Record<string, string> = isCordoned ? { [annotations.cordonedAt]: time } : {};
    if (hasPod) caches.put("pods", marked(makePod("old"), marks));
    if (saves !== undefined) caches.put("runtimes", runtimeWith({ saveWorkspaces: saves }));

    const workspace: PersistentWorkspace = {
      metadata: named("own", isOfJob ? ownedBy("ci") : {}),
      spec: {
        runtime: "bash",
        ...(hasTtl && { ttlSecondsAfterUnused: 1 }),
        ...(isDedicated && { mode: "DedicatedPod" }),
      },
      status: { ...boundTo("old"), phase },
    };

    const isRunningJob = isOfJob && !hasTtl && phase === "Bound";
    expect(needsDestination(workspace, caches.informers)).toBe(
      hasPod && isCordoned && isRunningJob && !isDedicated && saves === true,
    );
  }));

/** A job needs one or two of the three slots of a Pod, except in these states. */
const withoutSlot = ["finished", "dedicated", "unbound", "onOldPod"];

const pools = fc.record({
  pods: fc.array(oneOf("usable", "usable", "usable", "full disk"), { maxLength: 2, size: "max" }),
  jobs: fc.array(
    fc.record({
      state: oneOf("inStep", "betweenSteps", "betweenSteps", "leaving", "arriving", ...withoutSlot),
      pod: fc.nat(1),
      slots: oneOf(1, 1, 2),
    }),
    { maxLength: 5, size: "max" },
  ),
  own: fc.record({ slots: oneOf(1, 2), isInStep: fc.boolean(), isLeaving: oneOf(false, false, false, false, true) }),
});

const saving = { ...boundTo("old"), save: { reason: "NodeDrain", request: "1", time } } as const;

function addJob(caches: Caches, name: string, state: string, pod: string, slots: number): PersistentWorkspace {
  const statuses: Record<string, PersistentWorkspace["status"]> = {
    leaving: saving,
    onOldPod: boundTo("old"),
    arriving: { phase: "Pending" },
    unbound: { phase: "Pending" },
  };
  const spec: PersistentWorkspace["spec"] = {
    runtime: "bash",
    ...(state === "finished" && { ttlSecondsAfterUnused: 1 }),
    ...(state === "dedicated" && { mode: "DedicatedPod" }),
    ...(["arriving", "onOldPod"].includes(state) && { restoreFrom: { name, archive: "archive" } }),
  };
  caches.put("runs", {
    metadata: named(name, ownedBy("ci")),
    spec: { runtime: "bash", workspace: { name }, ...(slots > 1 && { resources: { requests: { runs: slots } } }) },
    status: { phase: state === "inStep" ? "Running" : "Succeeded", assignedPod: pod },
  });
  return caches.put("workspaces", {
    metadata: named(name, ownedBy("ci")),
    spec,
    status: statuses[state] ?? boundTo(pod),
  });
}

test("a job has a destination if it fits on the other Pods, after their own jobs and the jobs that are moving", () =>
  forAll(pools, 600, ({ pods, jobs, own }) => {
    const caches = new Caches();
    caches.put("runtimes", runtimeWith({}));
    const ready = pods.map((state, n) =>
      marked(makePod(`pod-${n}`), {
        ...(state === "full disk" && { [annotations.diskPressure]: time }),
      }),
    );
    for (const [n, { state, pod, slots }] of jobs.entries()) addJob(caches, `job-${n}`, state, `pod-${pod}`, slots);
    const ownState = own.isLeaving ? "leaving" : own.isInStep ? "inStep" : "betweenSteps";
    const workspace = addJob(caches, "own", ownState, "old", own.slots);

    const slotsOf = (...states: string[]) => jobs.filter(({ state }) => states.includes(state));
    const usedOn = (n: number) =>
      slotsOf("inStep", "betweenSteps").reduce((sum, job) => sum + (job.pod === n ? job.slots : 0), 0);
    const free = pods.flatMap((state, n) => (state === "usable" ? 3 - usedOn(n) : []));
    const allFit = [...slotsOf("leaving", "arriving"), own].every(({ slots }) => {
      const index = free.findIndex((left) => left >= slots);
      return index >= 0 && free.splice(index, 1, Number(free[index]) - slots);
    });
    expect(hasDestination(workspace, ready, caches.informers)).toBe(own.isLeaving ? pods.includes("usable") : allFit);
  }));

function leaseOf(holder: string, evicted: readonly string[]): Lease {
  const report = JSON.stringify({ evict: evicted.map((name) => `uid-${name}`) });
  return {
    metadata: named("a", { annotations: { [annotations.diskReport]: report } }),
    spec: { holderIdentity: holder },
  };
}

const autoscaled = { autoscaling: { maxReplicas: 2 } };

const evictions = fc.record({
  hasPod: usually,
  holder: oneOf("uid-a", "uid-a", "earlier Pod"),
  evicted: fc.subarray(["own", "other"]),
  isRetiring: fc.boolean(),
  runtime: oneOf(undefined, {}, autoscaled),
});

test("a workspace is asked to leave by the agent of its Pod, or by autoscaling", () =>
  forAll(evictions, 100, ({ hasPod, holder, evicted, isRetiring, runtime }) => {
    const caches = new Caches();
    if (hasPod)
      caches.put("pods", marked(makePod("a"), isRetiring ? { [annotations.deletionCost]: retiringDeletionCost } : {}));
    if (runtime) caches.put("runtimes", runtimeWith(runtime));

    caches.put("leases", leaseOf(holder, evicted));
    const workspace = { metadata: named("own"), spec: { runtime: "bash" }, status: boundTo("a") };

    const causes = [
      holder === "uid-a" && evicted.includes("own") && "Pod a needs the disk space",
      isRetiring && runtime === autoscaled && "Pod a is being removed",
    ];
    expect(evictionRequestFor(workspace, caches.informers)).toBe(causes.find((cause) => hasPod && cause));
  }));

/** The number of workspaces of each kind. The length of the queue shows which kinds a change has woken. */
const counts = { bound: 1, pending: 2, dedicated: 1, elsewhere: 8 };

/** Applies `before`, starts to watch, and returns the number of workspaces that `change` wakes. */
function wokenBy(before: (caches: Caches) => void, change: (caches: Caches) => void): number {
  const caches = new Caches();
  const kinds: Record<keyof typeof counts, Omit<PersistentWorkspace, "metadata">> = {
    bound: { spec: { runtime: "bash" }, status: boundTo("a") },
    pending: { spec: { runtime: "bash" } },
    dedicated: { spec: { runtime: "bash", mode: "DedicatedPod" } },
    elsewhere: { spec: { runtime: "other" } },
  };
  for (const [kind, workspace] of Object.entries(kinds)) {
    for (let n = 0; n < counts[kind as keyof typeof counts]; n++)
      caches.put("workspaces", { ...workspace, metadata: named(`${kind}-${n}`) });
  }

  before(caches);
  const controller = createPersistentWorkspace(caches.deps, caches.informers);
  change(caches);
  return queuedBy(controller).atOnce;
}

const unbound = counts.pending + counts.dedicated;

const runStatuses = {
  absent: undefined,
  pending: { phase: "Pending" },
  nominated: { phase: "Pending", nominatedPodUID: "uid-a" },
  running: { phase: "Running" },
  finished: { phase: "Succeeded" },
} satisfies Record<string, RunStatus | undefined>;

const runChanges = fc.tuple(
  keyOfTable(runStatuses),
  keyOfTable(runStatuses),
  oneOf("bound-0", "bound-0", "missing", undefined),
);

test("a Run wakes its workspace when it appears, ends or is nominated", () =>
  forAll(runChanges, 150, ([from, to, name]) => {
    fc.pre(from !== "absent" || to !== "absent");
    const run = { metadata: named("run"), spec: { runtime: "bash", ...(name && { workspace: { name } }) } };
    const [old, next] = [runStatuses[from], runStatuses[to]];
    const woken = wokenBy(
      (caches) => old && caches.put("runs", { ...run, status: old }),
      (caches) => (next ? caches.put("runs", { ...run, status: next }) : caches.remove("runs", run)),
    );

    const isActive = (state: string) => !["absent", "finished"].includes(state);
    const changesUse = name === "bound-0" && (from === "absent" || isActive(from) !== isActive(to));
    expect(woken).toBe(Number(changesUse || (name !== undefined && to === "nominated")));
  }));

const podStates = {
  absent: undefined,
  ready: {},
  withMoreSpace: {},
  unready: { ready: false },
  draining: { draining: true },
  deleting: { deleting: true },
  ended: { phase: "Failed" },
} as const;

const podChanges = fc.record({
  from: keyOfTable(podStates),
  to: keyOfTable(podStates),
  name: oneOf("a", "b"),
  isolated: rarely,
  ownerUID: oneOf("uid-set-bash", "uid-set-bash", "earlier set"),
});

const reservedSet = (uid: string | undefined) => {
  const set = makeReplicaSet();
  const marks = uid === undefined ? {} : { [annotations.reservedFor]: uid };
  return { ...set, metadata: { ...set.metadata, labels: { [labels.runtime]: "bash" }, annotations: marks } };
};

test("a Pod wakes its workspaces, and wakes unbound workspaces only if it can change their choice", () =>
  forAll(podChanges, 300, ({ from, to, name, isolated, ownerUID }) => {
    fc.pre(from !== "absent" || to !== "absent");
    const podIn = (state: keyof typeof podStates) =>
      marked(makePod(name, { ...podStates[state], isolated, ownerUID }), {
        [annotations.diskSpace]: state === "withMoreSpace" ? "2/9" : "1/9",
      });
    const woken = wokenBy(
      (caches) => {
        caches.put("replicaSets", reservedSet("uid-dedicated-0"));
        if (from !== "absent") caches.put("pods", podIn(from));
      },
      (caches) => (to === "absent" ? caches.remove("pods", podIn(from)) : caches.put("pods", podIn(to))),
    );

    const offer = (state: string) => (["ready", "withMoreSpace"].includes(state) ? state : "nothing");
    const others = isolated ? Number(ownerUID === "uid-set-bash") : offer(from) === offer(to) ? 0 : unbound;
    expect(woken).toBe(Number(name === "a") + others);
  }));

const reservations = oneOf("absent", undefined, "uid-dedicated-0", "uid-of-deleted-workspace");

test("a new ReplicaSet wakes the unbound workspaces, and a reservation wakes its workspace", () =>
  forAll(fc.tuple(reservations, reservations), 60, ([from, to]) => {
    fc.pre(from !== "absent" || to !== "absent");
    const woken = wokenBy(
      (caches) => from !== "absent" && caches.put("replicaSets", reservedSet(from)),
      (caches) =>
        to === "absent" ? caches.remove("replicaSets", reservedSet(to)) : caches.put("replicaSets", reservedSet(to)),
    );
    expect(woken).toBe(from === "absent" ? unbound : Number([from, to].includes("uid-dedicated-0")));
  }));

const runtimeStates = fc.option(
  fc.record({ saveWorkspaces: fc.boolean(), isAutoscaled: fc.boolean(), generation: oneOf(1, 2) }),
  { nil: undefined },
);

test("a Runtime wakes all its workspaces if saving or autoscaling may begin, and an edit wakes the unbound ones", () =>
  forAll(fc.tuple(runtimeStates, runtimeStates), 150, ([from, to]) => {
    fc.pre((from ?? to) !== undefined);
    const [old, next] = [from, to].map(
      (state) =>
        state &&
        runtimeWith({ saveWorkspaces: state.saveWorkspaces, ...(state.isAutoscaled && autoscaled) }, state.generation),
    );
    const woken = wokenBy(
      (caches) => old && caches.put("runtimes", old),
      (caches) => (next ? caches.put("runtimes", next) : caches.remove("runtimes", makeRuntime())),
    );

    const wakesAll = from?.saveWorkspaces !== to?.saveWorkspaces || (to?.isAutoscaled && !from?.isAutoscaled);
    expect(woken).toBe(wakesAll ? unbound + counts.bound : from?.generation === to?.generation ? 0 : unbound);
  }));

test("a Lease wakes the workspaces of its Pod that it asks to leave", () =>
  forAll(fc.tuple(fc.subarray(["bound-0", "pending-0", "deleted"]), rarely), 30, ([evicted, isDeleted]) => {
    const lease = leaseOf("uid-a", evicted);
    const woken = wokenBy(
      (caches) => caches.put("leases", lease),
      (caches) => (isDeleted ? caches.remove("leases", lease) : caches.put("leases", lease)),
    );
    expect(woken).toBe(Number(!isDeleted && evicted.includes("bound-0")));
  }));
