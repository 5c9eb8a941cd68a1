import { expect, test } from "vitest";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";
import { type Decision, decide, lacksOnlyCapacity } from "./decide.ts";
import { defaultPlugins } from "./plugins.ts";
import { makeView, makeWorkload, makeWorkspace, prefers, type RunOptions, requires } from "./testing/builders.ts";
import { FakeClusterState } from "./testing/fake-cluster-state.ts";

const decideFor = (cluster: FakeClusterState, options: RunOptions = {}): Decision =>
  decide(makeWorkload("a", options), cluster, defaultPlugins);
const x = { labels: { team: "x" } };

/** Builds full Pods with the given names, plus Pods in other states. */
function busy(names: string[], ...others: ReturnType<typeof makeView>[]): FakeClusterState {
  const cluster = new FakeClusterState(...names.map((name) => makeView(name, { runs: 1 })), ...others);
  for (const name of names) cluster.put(name, makeWorkload(`on-${name}`));
  return cluster;
}

test("the least loaded Pod is chosen, with ties broken by name", () => {
  const cluster = new FakeClusterState("c", "b", "a").put("a", makeWorkload("r"));
  expect(decideFor(cluster)).toMatchObject({ kind: "place", pod: { view: { name: "b" } } });
});

test("a preference outweighs load, but not a full Pod", () => {
  const spec = prefers([[1, x.labels]]);
  const halfFull = new FakeClusterState("p", "q").put("p", makeWorkload("r", x));
  expect(decideFor(halfFull, { spec })).toMatchObject({ kind: "place", pod: { view: { name: "p" } } });
  halfFull.put("p", makeWorkload("s"));
  expect(decideFor(halfFull, { spec })).toMatchObject({ kind: "place", pod: { view: { name: "q" } } });
});

test("a preferred Pod is found among a thousand emptier ones", () => {
  const names = Array.from({ length: 1000 }, (_, i) => `p${i}`);
  const cluster = new FakeClusterState(...names).put("p777", makeWorkload("r", x));
  expect(decideFor(cluster, { spec: prefers([[1, x.labels]]) })).toMatchObject({ pod: { view: { name: "p777" } } });
});

test("a Pod that failed to claim a Run is chosen only if no other Pod fits", () => {
  const cluster = new FakeClusterState("p", "q").put("q", makeWorkload("r"));
  cluster.ledger.setUnresponsive("ns/uid-p", true);
  expect(decideFor(cluster)).toMatchObject({ pod: { view: { name: "q" } } });
  cluster.put("q", makeWorkload("s"));
  expect(decideFor(cluster)).toMatchObject({ pod: { view: { name: "p" } } });
});

const withWorkspace = (cluster: FakeClusterState, pod: string) => {
  cluster.workspaces.set(
    "ws",
    makeWorkspace("ws", { phase: "Bound", runtime: "bash", boundPod: pod, boundPodUID: `uid-${pod}` }),
  );
  return cluster;
};

const inWorkspace = { spec: { workspace: { name: "ws" } } } as const;

interface Waits {
  readonly cluster: FakeClusterState;
  readonly run?: RunOptions;
  readonly reason: string;
  readonly message: string;
  readonly topics: string[];
  readonly neverFits?: true;
}

const deleting = new FakeClusterState("p");
deleting.bash = { uid: "u", deleting: true, capacity: { runs: 2 }, references: [], agentVersion: currentAgentVersion };

const waits: Record<string, Waits> = {
  "no Runtime": {
    cluster: new FakeClusterState("p"),
    run: { runtime: "python" },
    reason: "RuntimeNotFound",
    message: "there is no Runtime python in namespace ns",
    topics: ["runtime"],
  },
  "a Runtime that is being deleted accepts no Runs": {
    cluster: deleting,
    reason: "RuntimeNotFound",
    message: "Runtime bash is being deleted",
    topics: ["runtime"],
  },
  "no Pods at all": {
    cluster: new FakeClusterState(),
    reason: "NoReadyPods",
    message: "Runtime bash has no ready Pod",
    topics: ["runtime", "pods", "capacity"],
  },
  "no Pod that is ready": {
    cluster: new FakeClusterState(
      makeView("p", {}, "notReady"),
      makeView("q", {}, "notReady"),
      makeView("r", {}, "draining"),
    ),
    reason: "NoReadyPods",
    message: "Runtime bash has no ready Pod (3 Pods: 1 draining, 2 not ready)",
    topics: ["runtime", "pods", "capacity"],
  },
  "all full or not ready": {
    cluster: busy(["p", "q"], makeView("r", {}, "notReady")),
    reason: "InsufficientCapacity",
    message: "the resource request (runs 1) does not fit on any Pod of Runtime bash (3 Pods: 2 full, 1 not ready)",
    topics: ["runtime", "pods", "capacity"],
  },
  "too large for the existing Pods, but not for new Pods": {
    cluster: busy(["p"]),
    run: { requests: { runs: 2 } },
    reason: "InsufficientCapacity",
    message: "the resource request (runs 2) does not fit on any Pod of Runtime bash (1 Pod: 1 too small)",
    topics: ["runtime", "pods", "capacity"],
  },
  "too large for any Pod": {
    cluster: busy(["p"]),
    run: { requests: { gpu: 1 } },
    reason: "InsufficientCapacity",
    message: "the resource request (gpu 1, runs 1) can never fit on any Pod of Runtime bash, whose capacity is runs 2",
    topics: ["runtime", "pods", "capacity"],
    neverFits: true,
  },
  "no Pod with the cohort": {
    cluster: new FakeClusterState("p", "q"),
    run: { spec: requires({ team: "x" }) },
    reason: "AffinityNotSatisfied",
    message:
      "the required run affinity is not satisfied on any Pod of Runtime bash (2 Pods: 2 without a Run that matches the required affinity)",
    topics: ["runtime", "affinity"],
  },
  "no Pod with the cohort, and the request can never fit": {
    cluster: new FakeClusterState("p"),
    run: { spec: { ...requires({ team: "x" }), resources: { requests: { gpu: 1 } } } },
    reason: "InsufficientCapacity",
    message: "the resource request (gpu 1, runs 1) can never fit on any Pod of Runtime bash, whose capacity is runs 2",
    topics: ["runtime", "affinity"],
    neverFits: true,
  },
  "no Pod and no member of the cohort": {
    cluster: new FakeClusterState(),
    run: { spec: requires({ team: "x" }) },
    reason: "NoReadyPods",
    message: "Runtime bash has no ready Pod",
    topics: ["runtime", "affinity", "pods"],
  },
  "the Pod with the cohort is full": {
    cluster: (() => {
      const cluster = new FakeClusterState(makeView("p", { runs: 1 }), "q", "r");
      return cluster.put("p", makeWorkload("member", x));
    })(),
    run: { spec: requires({ team: "x" }) },
    reason: "InsufficientCapacity",
    message:
      "the resource request (runs 1) does not fit on any Pod of Runtime bash (3 Pods: 1 full, 2 without a Run that matches the required affinity)",
    topics: ["runtime", "pod:ns/uid-p", "affinity"],
  },
  "repelled from every Pod by its Runs": {
    cluster: new FakeClusterState("p").put("p", makeWorkload("hermit", { spec: requires(undefined, { team: "x" }) })),
    run: x,
    reason: "AffinityNotSatisfied",
    message:
      "the required run affinity is not satisfied on any Pod of Runtime bash (1 Pod: 1 with a Run whose anti-affinity matches this Run)",
    topics: ["runtime", "pods", "capacity", "affinity"],
  },
  "the workspace does not exist": {
    cluster: new FakeClusterState("p"),
    run: inWorkspace,
    reason: "WorkspaceNotFound",
    message: "there is no PersistentWorkspace ws in namespace ns",
    topics: ["runtime", "workspace:ws"],
  },
  "the Pod of the workspace is not ready": {
    cluster: withWorkspace(new FakeClusterState(makeView("p", {}, "notReady"), "q"), "p"),
    run: inWorkspace,
    reason: "WorkspacePodNotReady",
    message: "Pod p of workspace ws is not ready",
    topics: ["runtime", "workspace:ws", "pod:ns/uid-p"],
  },
  "the Pod of the workspace is full, though another is free": {
    cluster: withWorkspace(new FakeClusterState(makeView("p", { runs: 1 }), "q").put("p", makeWorkload("r")), "p"),
    run: inWorkspace,
    reason: "InsufficientCapacity",
    message:
      "the resource request (runs 1) does not fit on Pod p of workspace ws (2 Pods: 1 full, 1 without the workspace)",
    topics: ["runtime", "workspace:ws", "pod:ns/uid-p"],
  },
};

test.each(Object.entries(waits))("waits: %s", (_, { cluster, run, reason, message, topics, neverFits = false }) => {
  expect(decideFor(cluster, run)).toMatchObject({ kind: "wait", reason, message, topics, neverFits });
});

test("a full Pod is worth reserving only while its Runtime exists", () => {
  const cluster = busy(["p"]);
  const lacksCapacity = () => lacksOnlyCapacity(makeWorkload("a"), cluster.pod("p"), cluster, defaultPlugins);
  expect(lacksCapacity()).toBe(true);
  cluster.bash &&= { ...cluster.bash, deleting: true };
  expect(lacksCapacity()).toBe(false);
  cluster.bash = undefined;
  expect(lacksCapacity()).toBe(false);
});
