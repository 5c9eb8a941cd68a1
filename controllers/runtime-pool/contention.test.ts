import { expect, test } from "vitest";
import type { PodSpec } from "#kube/builtin.ts";
import { type Contender, footprintOf, isInTheWayOf, mustGiveWayTo } from "./contention.ts";

const podOf = (cpu: string, spec: Partial<PodSpec> = {}) =>
  footprintOf({
    initContainers: [{ name: "agent", restartPolicy: "Always", resources: { requests: { cpu: "50m" } } }],
    containers: [{ name: "runtime", resources: { requests: { cpu } } }],
    ...spec,
  });
const holder = { namespace: "a", runtime: "bash", size: "{}", pod: podOf("1") };
const waiting: Contender = { ...holder, namespace: "b", lacks: "node", isStarving: true };
const node = { metadata: { name: "n", uid: "n" }, status: { allocatable: { cpu: "2" } } };

test.each<[string, Partial<Contender>, boolean]>([
  ["a node, in any namespace", {}, true],
  ["a node that could never hold it", { pod: podOf("2") }, false],
  ["a node with another label", { pod: podOf("1", { nodeSelector: { pool: "gpu" } }) }, false],
  ["the quota of another namespace", { lacks: "quota" }, false],
  ["the same quota", { lacks: "quota", namespace: "a", runtime: "node" }, true],
  ["a replica of another Runtime", { lacks: "replica", namespace: "a", runtime: "node" }, false],
  ["a replica of the same Runtime", { lacks: "replica", namespace: "a", size: '{"cpu":"2"}' }, true],
  ["a node, and has the holder's size", { namespace: "a" }, false],
])("whether an idle Pod is in the way of a Pod that lacks %s", (_, contender, isInTheWay) => {
  expect(isInTheWayOf({ ...waiting, ...contender }, holder, node)).toBe(isInTheWay);
});

test.each<[string, Partial<Contender>, boolean]>([
  ["fits in its place", {}, true],
  ["has other Pods", { isStarving: false }, false],
  ["is larger", { pod: podOf("1100m") }, false],
  ["needs other nodes", { pod: podOf("1", { nodeSelector: { pool: "gpu" } }) }, false],
])("whether a busy Pod gives way to a Pod that %s", (_, contender, givesWay) => {
  expect(mustGiveWayTo({ ...waiting, ...contender }, holder)).toBe(givesWay);
});
