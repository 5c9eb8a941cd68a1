import { expect, test } from "vitest";
import { capacityOfPod } from "#api/runtimes/pod-capacity.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { trimPod } from "./caches.ts";
import { type Availability, viewPod } from "./pod-view.ts";
import { makePod, makeReplicaSet } from "./testing/builders.ts";

/** A Pod whose `runtime` container the kubelet has not reported yet. */
function starting(isAgentReady: boolean, spec: Partial<Pod["spec"]> = {}): Pod {
  const pod = makePod("p", { phase: "Pending", ready: false });
  const initContainerStatuses = [{ name: "runtimed", ready: isAgentReady, restartCount: 0 }];
  return trimPod({
    ...pod,
    spec: { containers: [{ name: "runtime" }], ...spec },
    status: { ...pod.status, initContainerStatuses },
  });
}

test("the cached Pod keeps its node, which affinity by node needs", () => {
  const pod = trimPod({ ...makePod("p"), spec: { containers: [], nodeName: "node-1" } });
  expect(viewPod(pod, () => undefined, undefined).node).toBe("node-1");
});

const cases: Record<string, { pod: Pod; set?: ReplicaSet; runtimeUID?: string | undefined; want: Availability }> = {
  "a ready Pod of the Runtime's ReplicaSet takes Runs": { pod: makePod("p"), want: "available" },
  "a Pod that is not ready takes no Runs": { pod: makePod("p", { ready: false }), want: "notReady" },
  "a Pod that has not started takes no Runs": { pod: makePod("p", { phase: "Pending" }), want: "notReady" },
  "a new Pod takes Runs as soon as its agent is ready": { pod: starting(true), want: "available" },
  "a new Pod waits for its agent": { pod: starting(false), want: "notReady" },
  "a new Pod waits for the template's probe": {
    pod: starting(true, { containers: [{ name: "runtime", readinessProbe: {} }] }),
    want: "notReady",
  },
  "a new Pod waits for the template's other containers": {
    pod: starting(true, { containers: [{ name: "runtime" }, { name: "database" }] }),
    want: "notReady",
  },
  "a new Pod waits for its readiness gates": {
    pod: starting(true, { readinessGates: [{ conditionType: "example.com/ready" }] }),
    want: "notReady",
  },
  "a draining Pod is recognized": { pod: makePod("p", { draining: true }), want: "draining" },
  "a draining Pod that is not ready takes nothing at all": {
    pod: makePod("p", { draining: true, ready: false }),
    want: "notReady",
  },
  "a Pod that is being deleted counts as that, ready or not": {
    pod: makePod("p", { deleting: true }),
    want: "deleting",
  },
  "a failed Pod has ended, regardless of its conditions": {
    pod: makePod("p", { phase: "Failed", deleting: true }),
    want: "ended",
  },
  "a succeeded Pod has ended": { pod: makePod("p", { phase: "Succeeded" }), want: "ended" },
  "a label alone does not add a Pod to the Runtime": { pod: makePod("p", { ownerKind: "Job" }), want: "foreign" },
  "an owner with the same name but another UID is not the ReplicaSet": {
    pod: makePod("p", { ownerUID: "other" }),
    want: "foreign",
  },
  "a ReplicaSet of another Runtime of that name does not count": {
    pod: makePod("p"),
    set: makeReplicaSet("bash", "other"),
    want: "foreign",
  },
  "a Pod without its Runtime has no owner": { pod: makePod("p"), runtimeUID: undefined, want: "foreign" },
};

test.each(Object.entries(cases))("%s", (_, { pod, set = makeReplicaSet(), want, ...rest }) => {
  const runtimeUID = "runtimeUID" in rest ? rest.runtimeUID : "uid-bash";
  const view = viewPod(pod, (name) => (name === set.metadata.name ? set : undefined), runtimeUID);
  expect(view).toMatchObject({ key: "ns/uid-p", name: "p", uid: "uid-p", pool: "ns/bash", availability: want });
});

test("Pods count as foreign until their ReplicaSet is observed", () => {
  expect(viewPod(makePod("p"), () => undefined, "uid-bash").availability).toBe("foreign");
});

const capacities: Record<string, { annotation: string | undefined; want: Record<string, number> }> = {
  "the annotation is read": { annotation: '{"runs":4,"gpu":"2"}', want: { runs: 4, gpu: 2 } },
  "absent means the default": { annotation: undefined, want: { runs: 2 } },
  "invalid JSON means no capacity": { annotation: "{runs", want: {} },
  "a value that is not an object means no capacity": { annotation: "[4]", want: {} },
  "fractions mean no capacity": { annotation: '{"runs":1.5}', want: {} },
};

test.each(Object.entries(capacities))("capacity: %s", (_, { annotation, want }) => {
  const pod = makePod("p", { capacity: annotation ?? "" });
  if (annotation === undefined) pod.metadata.annotations = {};

  expect(capacityOfPod(pod)).toEqual(want);
});
