import { expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";
import type { Filter } from "../framework.ts";
import { makeView, makeWorkload, makeWorkspace, requires } from "../testing/builders.ts";
import { FakeClusterState } from "../testing/fake-cluster-state.ts";
import type { Workload } from "../workload.ts";
import { capacity } from "./capacity.ts";
import { podAvailable } from "./pod-available.ts";
import { references } from "./references.ts";
import { runAffinity } from "./run-affinity.ts";
import { workspacePod } from "./workspace.ts";

interface Case {
  readonly filter: Filter;
  readonly cluster: FakeClusterState;
  readonly run: Workload;
  /** The message with which Pod `p` is rejected, or undefined if it is accepted. */
  readonly want: string | undefined;
}

const boundTo = (cluster: FakeClusterState, pod: string) => {
  cluster.workspaces.set(
    "ws",
    makeWorkspace("ws", { phase: "Bound", runtime: "bash", boundPod: pod, boundPodUID: `uid-${pod}` }),
  );
  return cluster;
};

const session = makeWorkload("session", { spec: { isolation: "Pod" } });
const inWorkspace = makeWorkload("w", { spec: { workspace: { name: "ws" } } });
const held = (by: Workload) => {
  const cluster = new FakeClusterState("p");
  cluster.ledger.hold(by, cluster.pod("p"));
  return cluster;
};

const team = (value: string) => ({ labels: { team: value } });

/** Builds Pod `p` with the given mounts, for a Runtime that lists the given objects. */
const mounting = (has: readonly string[], lists: readonly string[]) => {
  const cluster = new FakeClusterState({ ...makeView("p"), references: has });
  cluster.bash = {
    uid: "uid-bash",
    deleting: false,
    capacity: { runs: 2 },
    references: lists,
    agentVersion: currentAgentVersion,
  };
  return cluster;
};

const referring = (name: string, more: Partial<RunSpec> = {}) =>
  makeWorkload("r", { spec: { env: [{ name: "V", valueFrom: { secretKeyRef: { name, key: "k" } } }], ...more } });

const cases: Record<string, Case> = {
  "a Pod that mounts the Run's references is accepted": {
    filter: references,
    cluster: mounting(["Secret/db"], ["Secret/db"]),
    run: referring("db"),
    want: undefined,
  },
  "a Pod created before the Runtime listed it is rejected": {
    filter: references,
    cluster: mounting(["Secret/other"], ["Secret/db", "Secret/other"]),
    run: referring("db"),
    want: "created before the Runtime listed Secret db",
  },
  "a Pod still mounts a reference that the Runtime no longer lists": {
    filter: references,
    cluster: mounting(["Secret/db"], []),
    run: referring("db"),
    want: undefined,
  },
  "an unlisted reference is left for the agent of any Pod to reject": {
    filter: references,
    cluster: mounting([], ["ConfigMap/db"]),
    run: referring("db"),
    want: undefined,
  },
  "a Run in a workspace has no other Pod to wait for": {
    filter: references,
    cluster: boundTo(mounting([], ["Secret/db"]), "p"),
    run: referring("db", { workspace: { name: "ws" } }),
    want: undefined,
  },
  "an available Pod is accepted": {
    filter: podAvailable,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a"),
    want: undefined,
  },
  "a Pod that is not ready is rejected": {
    filter: podAvailable,
    cluster: new FakeClusterState(makeView("p", { runs: 2 }, "notReady")),
    run: makeWorkload("a"),
    want: "not ready",
  },
  "a draining Pod is rejected": {
    filter: podAvailable,
    cluster: new FakeClusterState(makeView("p", { runs: 2 }, "draining")),
    run: makeWorkload("a"),
    want: "draining",
  },
  "a draining Pod is open to Runs of a workspace that is bound to it": {
    filter: podAvailable,
    cluster: boundTo(new FakeClusterState(makeView("p", { runs: 2 }, "draining")), "p"),
    run: inWorkspace,
    want: undefined,
  },
  "a draining Pod is closed to Runs of a workspace that is bound elsewhere": {
    filter: podAvailable,
    cluster: boundTo(new FakeClusterState(makeView("p", { runs: 2 }, "draining"), "q"), "q"),
    run: inWorkspace,
    want: "draining",
  },
  "a Pod with another owner is rejected": {
    filter: podAvailable,
    cluster: new FakeClusterState(makeView("p", { runs: 2 }, "foreign")),
    run: makeWorkload("a"),
    want: "not owned by the Runtime",
  },

  "without a workspace any Pod will do": {
    filter: workspacePod,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a"),
    want: undefined,
  },
  "the workspace's Pod is accepted": {
    filter: workspacePod,
    cluster: boundTo(new FakeClusterState("p", "q"), "p"),
    run: inWorkspace,
    want: undefined,
  },
  "a Pod other than the workspace's is rejected": {
    filter: workspacePod,
    cluster: boundTo(new FakeClusterState("p", "q"), "q"),
    run: inWorkspace,
    want: "without the workspace",
  },
  "an unusable workspace is on no Pod": {
    filter: workspacePod,
    cluster: new FakeClusterState("p"),
    run: inWorkspace,
    want: "there is no PersistentWorkspace ws in namespace ns",
  },

  "required affinity needs a matching Run on the Pod": {
    filter: runAffinity,
    cluster: new FakeClusterState("p", "q").put("q", makeWorkload("b", team("x"))),
    run: makeWorkload("a", { ...team("x"), spec: requires({ team: "x" }) }),
    want: "without a Run that matches the required affinity",
  },
  "a matching Run on the Pod satisfies required affinity": {
    filter: runAffinity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b", team("x"))),
    run: makeWorkload("a", { spec: requires({ team: "x" }) }),
    want: undefined,
  },
  "the first of a cohort may go anywhere": {
    filter: runAffinity,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a", { ...team("x"), spec: requires({ team: "x" }) }),
    want: undefined,
  },
  "a Run that does not match its own term starts no cohort": {
    filter: runAffinity,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a", { spec: requires({ team: "x" }) }),
    want: "without a Run that matches the required affinity",
  },
  "a matching Run of another Runtime does not count, so a cohort may start": {
    filter: runAffinity,
    cluster: new FakeClusterState("p").put("elsewhere", makeWorkload("b", { ...team("x"), runtime: "python" })),
    run: makeWorkload("a", { ...team("x"), spec: requires({ team: "x" }) }),
    want: undefined,
  },
  "required anti-affinity keeps off a Pod with a matching Run": {
    filter: runAffinity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b", team("x"))),
    run: makeWorkload("a", { spec: requires(undefined, { team: "x" }) }),
    want: "with a Run that matches the required anti-affinity",
  },
  "the anti-affinity of an assigned Run repels other Runs": {
    filter: runAffinity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b", { spec: requires(undefined, { team: "x" }) })),
    run: makeWorkload("a", team("x")),
    want: "with a Run whose anti-affinity matches this Run",
  },
  "the anti-affinity of an assigned Run ignores Runs that do not match": {
    filter: runAffinity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b", { spec: requires(undefined, { team: "x" }) })),
    run: makeWorkload("a", team("y")),
    want: undefined,
  },

  "a Pod with free capacity is accepted": {
    filter: capacity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b")),
    run: makeWorkload("a"),
    want: undefined,
  },
  "a full Pod is rejected": {
    filter: capacity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b"), makeWorkload("c")),
    run: makeWorkload("a"),
    want: "full",
  },
  "every resource must fit, not only the number of Runs": {
    filter: capacity,
    cluster: new FakeClusterState(makeView("p", { runs: 9, gpu: 1 })).put(
      "p",
      makeWorkload("b", { requests: { gpu: 1 } }),
    ),
    run: makeWorkload("a", { requests: { gpu: 1 } }),
    want: "full",
  },
  "a resource that the Pod does not have never fits": {
    filter: capacity,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a", { requests: { gpu: 1 } }),
    want: "too small",
  },
  "a request for zero of a missing resource fits": {
    filter: capacity,
    cluster: new FakeClusterState("p"),
    run: makeWorkload("a", { requests: { gpu: 0 } }),
    want: undefined,
  },
  "a session needs an empty Pod": {
    filter: capacity,
    cluster: new FakeClusterState("p").put("p", makeWorkload("b")),
    run: session,
    want: "already in use (isolation: Pod requires an empty Pod)",
  },
  "an empty Pod takes a session": {
    filter: capacity,
    cluster: new FakeClusterState("p"),
    run: session,
    want: undefined,
  },
  "a Pod with a session has no free capacity": {
    filter: capacity,
    cluster: new FakeClusterState("p").put("p", session),
    run: makeWorkload("a"),
    want: "used exclusively by another Run",
  },
  "a reserved Pod rejects later Runs": {
    filter: capacity,
    cluster: held(makeWorkload("first", { created: 1 })),
    run: makeWorkload("a", { created: 2 }),
    want: "reserved for a Run that has waited longer",
  },
  "a reserved Pod accepts the Run that reserved it": {
    filter: capacity,
    cluster: held(session),
    run: session,
    want: undefined,
  },
  "a reserved Pod accepts earlier Runs": {
    filter: capacity,
    cluster: held(makeWorkload("first", { created: 1 })),
    run: makeWorkload("a", { created: 2, spec: { priority: 1 } }),
    want: undefined,
  },
};

test.each(Object.entries(cases))("%s", (_, { filter, cluster, run, want }) => {
  expect(filter.filter(run, cluster.pod("p"), cluster.context(run))?.message).toBe(want);
});
