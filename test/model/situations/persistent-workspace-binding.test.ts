/** Random situations of a workspace that waits for a Pod. */

import fc from "fast-check";
import { expect, test } from "vitest";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, workspaceFinalizer } from "#api/labels.ts";
import { makeReplicaSet, makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import type { ContainerStatus, Pod } from "#kube/builtin.ts";
import type { PodProblem } from "#machines/persistent-workspace/pod-problems.ts";
import type { UnboundReason } from "#machines/persistent-workspace/status.ts";
import { oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { ago, forAllSituations, now, owners, podOf, situationOf, workspaceOf } from "./persistent-workspace-objects.ts";

const waits = (reason: UnboundReason, text: string) => ({ reason, message: expect.stringContaining(text), now });

/** What each kind of workspace needs of its Pod. */
const needs = {
  empty: { kibibytes: 0, archive: undefined },
  firstFormat: { kibibytes: 0, archive: "old.1@sha256:0" },
  secondFormat: { kibibytes: 5, archive: "old.v2-5k@sha256:0" },
};

const pools = fc.record({
  pods: fc.uniqueArray(
    fc.record({
      name: oneOf("a", "b", "c", "d"),
      freeKibibytes: oneOf(undefined, 0, 4, 5),
      isNominated: fc.boolean(),
    }),
    { selector: ({ name }) => name, maxLength: 3 },
  ),
  files: oneOf("empty", "firstFormat", "secondFormat", "secondFormat"),
  isLate: fc.boolean(),
  owner: owners,
  hasReason: fc.boolean(),
  finalizers: fc.subarray(["example.com/other", workspaceFinalizer]),
  runtimeExists: oneOf(true, true, false),
  areOutdated: rarely,
  ageMs: oneOf(119_999, 120_000),
  activeRuns: oneOf(0, 1, 2),
});

function candidateOf({ name, freeKibibytes }: ValueOf<typeof pools>["pods"][number]): Pod {
  const space = freeKibibytes === undefined ? {} : { [annotations.diskSpace]: `${freeKibibytes * 1024}/102400` };
  return podOf({ name, uid: name, annotations: space });
}

test("persistent-workspace: the real observers show that a workspace binds to a Pod that can hold its files, or reports why it waits", () =>
  forAllSituations(pools, 1500, (pool) => {
    const { pods, isLate, owner, hasReason, finalizers, runtimeExists, areOutdated, ageMs, activeRuns } = pool;
    const { kibibytes, archive } = needs[pool.files];
    const workspace = workspaceOf({
      owner,
      meta: { creationTimestamp: ago(ageMs), finalizers },
      spec: {
        ...(isLate && { bindingMode: "WaitForFirstRun" }),
        ...(archive && { restoreFrom: { name: "old", archive } }),
      },
      status: hasReason ? { phase: "Pending", reason: "RuntimeNotFound" } : undefined,
    });
    const candidates = pods.map(candidateOf);
    const nominated = pods.filter(({ isNominated }) => isNominated);
    const nominatedPodUIDs = ["deleted", ...nominated.map(({ name }) => name)];

    // The scheduler has already checked the space of a Pod that it nominates.
    const withSpace = pods.filter(({ freeKibibytes = kibibytes }) => freeKibibytes >= kibibytes);
    const suitable = isLate ? nominated.slice(0, 1) : withSpace;
    const binds = suitable.length > 0 && (!areOutdated || ageMs >= 120_000);
    const pod = expect.stringMatching(suitable.map(({ name }) => name).join("|"));
    const finalizer = finalizers.includes(workspaceFinalizer);

    function wait() {
      if (pods.length === 0 && !runtimeExists) return waits("RuntimeNotFound", "bash");
      if (pods.length === 0 && (!isLate || activeRuns > 0)) return waits("NoReadyRuntimePods", "no ready Pod");
      if (isLate) return (owner !== "job" || hasReason) && waits("WaitingForFirstRun", "first Run");
      if (withSpace.length === 0) return waits("InsufficientCapacity", "disk space");
      return waits("NoReadyRuntimePods", "outdated Pods");
    }

    return situationOf(
      workspace,
      { candidates, nominatedPodUIDs, runtimeExists, areOutdated, activeRuns },
      {
        BIND: binds && { runtime: "bash", pod, podUID: pod, path: "/workspace/persistent/w", finalizer, now },
        WAIT: !binds && wait(),
      },
    );
  }));

const containerStates = fc.record({
  ready: rarely,
  state: oneOf("unknown", "running", "running", "exited", "ErrImagePull", "ContainerCreating", "waiting"),
  restartCount: oneOf(0, 0, 1, 2),
  /** Zero if the kubelet has not reported the start. */
  runningMs: oneOf(0, 1000, 299_999, 300_000),
  output: oneOf(undefined, " no password\n", `first line\n${"x".repeat(700)}`),
});

type Container = ValueOf<typeof containerStates> & { readonly name: string };

function containerStatus({ name, ready, state, restartCount, runningMs, output }: Container): ContainerStatus {
  const exit = { terminated: { exitCode: 3, ...(output && { message: output }) } };
  const states = {
    unknown: undefined,
    running: { running: runningMs > 0 ? { startedAt: ago(runningMs) } : {} },
    exited: exit,
    ErrImagePull: { waiting: { reason: "ErrImagePull", message: "no" } },
    ContainerCreating: { waiting: { reason: "ContainerCreating" } },
    waiting: { waiting: {} },
  };
  const current = states[state];
  return {
    name,
    image: "redis",
    ready,
    restartCount,
    ...(current && { state: current }),
    ...(restartCount > 0 && { lastState: exit }),
  };
}

function problemsOf({ name, state, restartCount, runningMs, output }: Container, podAgeMs: number): PodProblem[] {
  const subject = name === "runtime" ? "the job's container" : `the service ${name.replace("service-", "")}`;
  const problems: PodProblem[] = [];
  if (state === "exited" || restartCount > 0) {
    const lastLine = output === undefined ? "" : `\n${output.trim().split("\n").at(-1)}`;
    const message = `${subject} exited with code 3 after a restart${lastLine}`;
    problems.push({ kind: "ContainerExited", exits: state === "running" ? restartCount : restartCount + 1, message });
  }

  if (state === "running" && runningMs > 0) {
    const message = `${subject} did not pass its health check within 5 minutes`;
    problems.push({ kind: "ContainerNotReady", forMs: runningMs, message });
  } else if (!["unknown", "exited", "running"].includes(state)) {
    const reason = state === "waiting" ? "" : state;
    const message = expect.stringContaining(`${subject} (redis) cannot start: ${reason}`);
    problems.push({ kind: "ContainerWaiting", reason, forMs: podAgeMs, message });
  }

  return problems;
}

function runtimeWith(spec: Partial<RuntimeSpec>): Runtime {
  const runtime = makeRuntime();
  return { ...runtime, spec: { ...runtime.spec, ...spec } };
}

const dedicatedWorkspace = (hasServices: boolean, ageMs = 0) =>
  workspaceOf({
    meta: { creationTimestamp: ago(ageMs) },
    spec: { mode: "DedicatedPod", ...(hasServices && { pod: { services: [{ name: "db", image: "redis" }] } }) },
  });

const dedicatedPods = fc.record({
  names: fc.shuffledSubarray(["agent", "runtime", "service-db", "service-cache"]),
  states: fc.array(containerStates, { minLength: 4, maxLength: 4 }),
  hasServices: oneOf(true, true, true, false),
  isReady: rarely,
  isDraining: rarely,
  initializedMs: oneOf(undefined, 1000, 60_000),
});

test("persistent-workspace: the real observers show that every container of an isolated Pod reports its own problems", () =>
  forAllSituations(dedicatedPods, 1000, ({ names, states, hasServices, isReady, isDraining, initializedMs }) => {
    const containers = states.flatMap((state, index) => (names[index] ? [{ ...state, name: names[index] }] : []));
    const conditions: NonNullable<Pod["status"]>["conditions"] = [
      { type: "PodScheduled", status: "True" },
      { type: "Ready", status: isReady ? "True" : "False" },
      { type: "Initialized", status: "True", lastTransitionTime: initializedMs ? ago(initializedMs) : null },
    ];
    const pod = podOf(isDraining ? { annotations: { [annotations.draining]: ago(0) } } : {}, {
      conditions,
      ...(containers.length > 0 && { containerStatuses: containers.map(containerStatus) }),
    });
    const workspace = dedicatedWorkspace(hasServices);
    // A Pod that exists outweighs an earlier rejection.
    const rejected = { type: "ReplicaFailure", status: "True", message: "forbidden" } as const;
    const set = { ...makeReplicaSet(), status: { replicas: 1, conditions: [rejected] } };
    const isolatedPod = {
      workspace,
      runtime: runtimeWith({ isolatedPods: { allowedImages: ["redis"] } }),
      hasContainers: true,
      set,
      pod,
      replicaSetRejection: "denied",
    };

    const unready = containers.filter(({ name, ready }) => name !== "agent" && !ready);
    const main = containers.find(({ name, state }) => name === "runtime" && state === "running");
    const problems = unready.flatMap((container) => problemsOf(container, initializedMs ?? 0));
    if (unready.length === 0 && main !== undefined)
      problems.push({ kind: "ContainerNotReady", forMs: main.runningMs, message: expect.stringContaining("has sh") });

    const hasProblems = hasServices && !isReady && problems.length > 0;
    // A pull that fails is worth reporting while the workspace waits, unless another problem is more urgent.
    const pulls = hasProblems ? unready.filter(({ state }) => state === "ErrImagePull") : [];
    const isOnlyProblem = pulls.length === problems.length;
    const progress = pulls.length === 0 ? "is starting" : isOnlyProblem ? "ErrImagePull" : "";
    const binds = isReady && !isDraining;

    return situationOf(
      workspace,
      { isolatedPod },
      {
        POD_FAILED: hasProblems && { problems, now },
        // The status of a new workspace has no reason yet, so WAIT would hide a missing timer.
        ...(isDraining && { WAIT: waits("NoReadyRuntimePods", progress) }),
        BIND: binds && {
          runtime: "bash",
          pod: "a",
          podUID: "a-uid",
          path: "/krt-data/persistent/w",
          finalizer: false,
          now,
        },
      },
    );
  }));

const startingPods = fc.record({
  exists: oneOf(true, true, true, false),
  hasStatus: oneOf(true, true, true, false),
  list: oneOf("containerStatuses", "initContainerStatuses"),
  container: fc.option(containerStates, { nil: undefined }),
  withoutSandboxMs: oneOf(undefined, 59_999, 60_000),
});

test("persistent-workspace: the real observers show that a workspace reports the Runtime's problem only if its Pod shares it", () =>
  forAllSituations(startingPods, 500, ({ exists, hasStatus, list, container, withoutSandboxMs }) => {
    const conditions: NonNullable<Pod["status"]>["conditions"] =
      withoutSandboxMs === undefined
        ? []
        : [{ type: "PodReadyToStartContainers", status: "False", lastTransitionTime: ago(withoutSandboxMs) }];
    const containers = container && { [list]: [containerStatus({ ...container, name: "sidecar" })] };
    const { status, ...podWithoutStatus } = podOf({}, { conditions, ...containers });
    const pod = hasStatus && status ? { ...podWithoutStatus, status } : podWithoutStatus;

    const workspace = dedicatedWorkspace(false);
    const isolatedPod = {
      workspace,
      runtime: runtimeWith({}),
      hasContainers: true,
      podProblem: "the image is missing",
      set: makeReplicaSet(),
      pod: exists ? pod : undefined,
    };

    const isBroken = container?.ready === false && (container.restartCount > 0 || container.state === "ErrImagePull");
    const sharesProblem = !exists || (hasStatus && (isBroken || withoutSandboxMs === 60_000));
    const message = sharesProblem ? "the image is missing" : "is starting";
    return situationOf(workspace, { isolatedPod }, { BIND: false, WAIT: waits("NoReadyRuntimePods", message) });
  }));

const reservations = fc.record({
  pool: oneOf(
    { spec: {}, max: 1 },
    { spec: { replicas: 0 }, max: 0 },
    { spec: { replicas: 2, isolatedPods: { warm: 3 } }, max: 8 },
    { spec: { replicas: 2, autoscaling: { maxReplicas: 5 } }, max: 5 },
    { spec: { replicas: 2, isolatedPods: { max: 0 } }, max: 0 },
  ),
  hasIsolatedPods: fc.boolean(),
  ageMs: oneOf(1999, 2000),
  runAgeMs: oneOf(undefined, 1999, 2000, 2000),
  failure: oneOf("noReplicaSet", "noReplicaSet", "False", "True"),
});

test("persistent-workspace: the real observers show that a workspace is queued only while other work has the isolated Pods", () =>
  forAllSituations(reservations, 200, ({ pool, hasIsolatedPods, ageMs, runAgeMs, failure }) => {
    const workspace = dedicatedWorkspace(false, ageMs);
    const set =
      failure === "noReplicaSet"
        ? undefined
        : { ...makeReplicaSet(), status: { replicas: 0, conditions: [{ type: "ReplicaFailure", status: failure }] } };
    const isolatedPod = {
      workspace,
      runtime: runtimeWith(pool.spec),
      hasContainers: true,
      hasIsolatedPods,
      firstRunTime: runAgeMs === undefined ? undefined : now - runAgeMs,
      set,
      pod: undefined,
    };

    const reason = pool.max > 0 && hasIsolatedPods ? "InsufficientCapacity" : "NoReadyRuntimePods";
    const activeRuns = runAgeMs === undefined ? 0 : 1;
    const withoutReplicaSet =
      runAgeMs === undefined
        ? waits("WaitingForFirstRun", "first Run")
        : runAgeMs >= 2000 && waits(reason, `allows ${pool.max} in`);
    const WAIT = {
      noReplicaSet: ageMs >= 2000 && withoutReplicaSet,
      False: waits("NoReadyRuntimePods", "is starting"),
      True: waits("NoReadyRuntimePods", "Kubernetes rejected"),
    }[failure];
    return situationOf(workspace, { isolatedPod, activeRuns }, { BIND: false, WAIT });
  }));
