import fc from "fast-check";
import { expect, test } from "vitest";
import type { PersistentWorkspace, PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";
import { capacityOfPod } from "#api/runtimes/pod-capacity.ts";
import { decide } from "./decide.ts";
import { Ledger } from "./ledger.ts";
import { defaultPlugins } from "./plugins.ts";
import { viewPod } from "./pod-view.ts";
import { makePod, makeRun, makeWorkspace, type RunOptions, requires } from "./testing/builders.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";
import { workloadOf } from "./workload.ts";

const x = { team: "x" };

/** The kinds of Runs to generate. Plain Runs are the most common. */
const shapes: readonly RunOptions[] = [
  {},
  {},
  {},
  { requests: { runs: 2 } },
  { requests: { gpu: 1 } },
  { labels: x },
  { labels: x, spec: requires(x) },
  { labels: x, spec: requires(undefined, x) },
  { spec: requires(x) },
  { spec: { workspace: { name: "ws" } } },
  { spec: { workspace: { name: "ws" } } },
  { spec: { priority: 3 } },
  { spec: { isolation: "Pod" } },
];
const podNames = ["p1", "p2", "p3", "own"];
const podName = fc.constantFrom(...podNames);
const pick = fc.nat();

const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("create" as const),
      shape: fc.nat({ max: shapes.length - 1 }),
      share: fc.constantFrom<RunOptions>({}, { submitter: "a" }, { submitter: "a", group: "g" }),
    }),
  },
  { weight: 6, arbitrary: fc.record({ kind: fc.constantFrom("claim" as const, "end" as const), pick }) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constantFrom("handBack" as const, "delete" as const, "stop" as const), pick }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("pod" as const), podName, ready: fc.boolean(), draining: fc.boolean() }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("podGone" as const), podName }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("workspace" as const),
      podName: fc.option(podName),
      phase: fc.constantFrom(
        "Bound" as const,
        "Bound" as const,
        "Pending" as const,
        "Lost" as const,
        "Released" as const,
      ),
      uid: fc.nat({ max: 2 }),
    }),
  },
  { weight: 8, arbitrary: fc.record({ kind: fc.constant("decide" as const) }) },
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant("write" as const),
      pick,
      fault: fc.constantFrom(undefined, undefined, undefined, "lost" as const, "unseen" as const),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("deliver" as const),
      what: fc.nat({ max: 2 }),
      count: fc.nat({ max: 3 }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("time" as const), ms: fc.constantFrom(10, 300, 2000, 20_000) }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

const podOf = (name: string, ready: boolean, draining = false) =>
  makePod(name, { capacity: { runs: 2, gpu: 1 }, ready, draining, isolated: name === "own" });

/** A recreated workspace has the same name and a different UID. */
function workspaceOn(pod: string, phase: PersistentWorkspaceStatus["phase"] = "Bound", uid = 0): PersistentWorkspace {
  const bound = { runtime: "bash", boundPod: pod, boundPodUID: `uid-${pod}` };
  const workspace = makeWorkspace("ws", { phase, ...(phase === "Pending" ? {} : bound) });
  return { ...workspace, metadata: { ...workspace.metadata, uid: `uid-ws-${uid}` } };
}

function act(cluster: FakeCluster, operation: Step, number: number): void {
  const among = (phases: string[], index: number) => {
    const keys = [...cluster.runs.stored].filter(([, run]) => phases.includes(run.status?.phase ?? "Pending"));
    return keys[index % Math.max(1, keys.length)];
  };

  const move = (phases: string[], index: number, change: (status: RunStatus) => RunStatus) => {
    const found = among(phases, index);
    if (found !== undefined) cluster.setStatus(found[0], change(found[1].status ?? { phase: "Pending" }));
  };

  switch (operation.kind) {
    case "create":
      cluster.runs.set(
        makeRun(`r${number}`, {
          ...shapes[operation.shape],
          ...operation.share,
          created: number,
          version: cluster.version(),
        }),
      );
      return;
    case "claim":
      move(["Scheduled"], operation.pick, (status) => ({
        ...status,
        phase: "Running",
        attempt: (status.attempt ?? 0) + 1,
      }));
      return;
    case "end":
      move(["Running"], operation.pick, (status) => ({ ...status, phase: "Succeeded" }));
      return;
    case "handBack":
      move(["Scheduled"], operation.pick, ({ assignedPod: _p, assignedPodUID: _u, ...status }) => ({
        ...status,
        phase: "Pending",
        reason: "HandedBack",
      }));
      return;
    case "delete": {
      const found = among(["Pending", "Scheduled", "Running"], operation.pick);
      if (found !== undefined) cluster.runs.delete(found[0]);
      return;
    }
    case "stop": {
      const found = among(["Pending"], operation.pick);
      if (found === undefined) return;

      const [, run] = found;
      cluster.runs.set({
        ...run,
        metadata: { ...run.metadata, resourceVersion: cluster.version() },
        spec: { ...run.spec, termination: { mode: "Immediate" } },
      });
      return;
    }
    case "pod":
      cluster.pods.set(podOf(operation.podName, operation.ready, operation.draining));
      return;
    case "podGone":
      cluster.pods.delete(`ns/${operation.podName}`);
      return;
    case "workspace":
      if (operation.podName === null) cluster.workspaces.delete("ns/ws");
      else cluster.workspaces.set(workspaceOn(operation.podName, operation.phase, operation.uid));
      return;
    case "decide":
      cluster.decide();
      return;
    case "write": {
      const [pendingWrite] = cluster.pendingWrites.splice(
        operation.pick % Math.max(1, cluster.pendingWrites.length),
        1,
      );
      if (pendingWrite !== undefined) cluster.perform(pendingWrite, operation.fault);
      return;
    }
    case "deliver": {
      const kinds = [cluster.runs, cluster.pods, cluster.workspaces];
      kinds[operation.what]?.deliver(operation.count);
      return;
    }
    case "time":
      cluster.time += operation.ms;
      return;
  }
}

/** Asserts that, according to the actual objects, no Pod exceeds its capacity. */
function expectWithinCapacity(cluster: FakeCluster): void {
  for (const name of podNames) {
    const active = [...cluster.runs.stored.values()].filter(
      ({ status }) =>
        status?.assignedPodUID === `uid-${name}` && status.phase !== "Pending" && !isTerminal(status.phase),
    );
    const capacity = capacityOfPod(podOf(name, true));
    for (const [resource, total] of Object.entries(capacity)) {
      const used = active.reduce((sum, run) => sum + (workloadOf(run, 0).requests[resource] ?? 0), 0);
      expect(used, `${resource} on ${name}`).toBeLessThanOrEqual(total);
    }

    const sessions = active.filter((run) => workloadOf(run, 0).isIsolated);
    if (sessions.length > 0) expect(active, `beside a session on ${name}`).toHaveLength(1);
  }
}

/** Asserts that, after everything has settled, a fresh scheduler could not schedule any of the waiting Runs either. */
function expectNoRunForgotten(cluster: FakeCluster): void {
  const ledger = new Ledger();
  const runtime = cluster.runtimes.stored.get("ns/bash");
  for (const pod of cluster.pods.stored.values()) {
    ledger.setPod(viewPod(pod, (name) => cluster.sets.stored.get(`ns/${name}`), runtime?.metadata.uid));
  }

  for (const run of cluster.runs.stored.values()) {
    const { phase = "Pending", assignedPodUID } = run.status ?? {};
    if (phase !== "Pending" && !isTerminal(phase)) ledger.observe(workloadOf(run, 0), 0, assignedPodUID);
  }

  const state = {
    runtime: () => ({
      uid: "uid-bash",
      deleting: false,
      capacity: { runs: 2, gpu: 1 },
      references: [],
      agentVersion: currentAgentVersion,
    }),
    pool: (key: string) => ledger.pool(key),
    podState: (key: string) => ledger.podState(key),
    workspace: (_namespace: string, name: string) => cluster.workspaces.stored.get(`ns/${name}`),
  };
  const waiting = [...cluster.runs.stored.values()].filter((run) => (run.status?.phase ?? "Pending") === "Pending");
  const forgotten = waiting.filter((run) => decide(workloadOf(run, 0), state, defaultPlugins).kind === "place");
  // A Pod may be reserved for a Run that needs more capacity. Smaller Runs then wait even though they would fit.
  if (cluster.engine.ledger.holding === 0) expect(forgotten.map((run) => run.metadata.name)).toEqual([]);
}

test("no Pod is overcommitted and no Run is stranded, despite late watches, lost writes and Pod or workspace churn", () => {
  let holds = 0;
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 150 }), (steps) => {
      const cluster = new FakeCluster().withRuntime({ runs: 2, gpu: 1 });
      for (const name of ["p1", "p2", "own"]) cluster.pods.set(podOf(name, true));
      cluster.workspaces.set(workspaceOn("p1"));
      for (const [number, operation] of steps.entries()) {
        act(cluster, operation, number);
        expectWithinCapacity(cluster);
      }

      for (const pendingWrite of cluster.pendingWrites.splice(0)) cluster.perform(pendingWrite);
      // Long enough for every back-off, but short enough that Runs are not unassigned and reassigned forever.
      for (let round = 0; round < 6; round++) {
        cluster.elapse(14_000);
        for (const [key, { status }] of cluster.runs.stored) {
          if (status?.phase === "Scheduled")
            cluster.setStatus(key, { ...status, phase: "Running", attempt: (status.attempt ?? 0) + 1 });
        }
      }

      cluster.elapse(1000);
      expectWithinCapacity(cluster);
      expectNoRunForgotten(cluster);
      holds += cluster.engine.ledger.holding;
      const active = [...cluster.runs.stored.values()].filter(({ status }) => status?.phase === "Running").length;
      expect(cluster.engine.sizes.active).toBe(active);
    }),
    { numRuns: 400 },
  );
  expect(holds).toBeLessThan(400); // the check above is not always skipped
});
