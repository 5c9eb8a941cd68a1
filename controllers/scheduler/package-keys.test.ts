import { expect, test } from "vitest";
import type { RunInstall } from "#api/kinds/run-inputs.ts";
import { decide } from "./decide.ts";
import { maxPackageKeys } from "./package-keys.ts";
import { defaultPlugins } from "./plugins.ts";
import { makeView, makeWorkload } from "./testing/builders.ts";
import { FakeClusterState } from "./testing/fake-cluster-state.ts";
import type { Workload } from "./workload.ts";

function installing(digest: string, submitter = "ann", language: RunInstall["language"] = "python"): Workload {
  const ref = { name: "source", driver: "Filesystem", type: "Directory", location: {}, digest, sizeBytes: 0 } as const;
  const spec = { install: { language }, artifactInputs: [{ ref, path: ".", initial: true }] };
  return makeWorkload(`${digest}-${submitter}`, { submitter, spec });
}

/** Creates the Pods a, b and c, on which the given Runs have finished. */
function clusterAfter(finished: Record<string, Workload[]>, slots = 2): FakeClusterState {
  const cluster = new FakeClusterState(...["a", "b", "c"].map((name) => makeView(name, { runs: slots })));
  for (const [pod, runs] of Object.entries(finished)) {
    cluster.put(pod, ...runs);
    for (const { uid } of runs) cluster.ledger.forget(uid);
  }

  return cluster;
}

function chosenPod(cluster: FakeClusterState, run: Workload): string | undefined {
  const decision = decide(run, cluster, defaultPlugins);
  return decision.kind === "place" ? decision.pod.view?.name : undefined;
}

test.each([
  ["the same source", installing("first"), "c"],
  ["the same source from another submitter", installing("first", "bob"), "c"],
  ["an edited source", installing("edited"), "b"],
  ["another source and submitter", installing("edited", "bob"), "a"],
  ["another language", installing("first", "ann", "node"), "a"],
  ["no install", makeWorkload("plain", { submitter: "ann" }), "a"],
])("a Run with %s gets the free Pod that is most likely to have its packages", (_, run, want) => {
  const cluster = clusterAfter({ b: [installing("other")], c: [installing("first")] });
  expect(chosenPod(cluster, run)).toBe(want);
});

test.each([
  [1, 8, "c"],
  [7, 8, "c"],
  [1, 2, "c"],
  [2, 2, "a"],
])("if the Pod with the packages uses %i of %i slots, a Run gets Pod %s", (used, slots, want) => {
  const others = Array.from({ length: used }, (_, index) => makeWorkload(`other-${index}`));
  const cluster = clusterAfter({ c: [installing("first")] }, slots).put("c", ...others);
  expect(chosenPod(cluster, installing("first"))).toBe(want);
  expect(chosenPod(cluster, installing("edited"))).toBe(want);
});

test("the scheduler forgets the packages that a Pod has not used for the longest time", () => {
  const others = Array.from({ length: maxPackageKeys / 2 - 1 }, (_, index) => installing(`${index}`, `user-${index}`));
  const cluster = clusterAfter({ c: [installing("kept", "bob"), installing("old"), installing("kept", "bob")] });
  cluster.put("c", ...others);
  for (const { uid } of others) cluster.ledger.forget(uid);

  expect([installing("kept", "bob"), installing("old")].map((run) => chosenPod(cluster, run))).toEqual(["c", "a"]);
});
