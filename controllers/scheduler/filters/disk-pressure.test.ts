import { expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { trimPod } from "../caches.ts";
import { defaultPlugins } from "../plugins.ts";
import { viewPod } from "../pod-view.ts";
import { makePod, makeReplicaSet, makeWorkload, makeWorkspace } from "../testing/builders.ts";
import { FakeClusterState } from "../testing/fake-cluster-state.ts";

test.each<[string, Partial<RunSpec>, string[]]>([
  ["accepts a Run whose workspace it holds", { workspace: { name: "own" } }, []],
  ["rejects any other Run", {}, ["low on disk space"]],
])("a Pod with a nearly full disk %s", (_, spec, messages) => {
  const pod = makePod("full");
  const marks = { ...pod.metadata.annotations, [annotations.diskPressure]: "true" };
  const marked = { ...pod, metadata: { ...pod.metadata, annotations: marks } };
  const cluster = new FakeClusterState(viewPod(trimPod(marked), () => makeReplicaSet(), "uid-bash"));
  const status = { phase: "Bound", runtime: "bash", boundPod: "full", boundPodUID: "uid-full" } as const;
  cluster.workspaces.set("own", makeWorkspace("own", status));
  const run = makeWorkload("r", { spec });
  const verdicts = defaultPlugins.filters.flatMap(
    ({ filter }) => filter(run, cluster.pod("full"), cluster.context(run)) ?? [],
  );
  expect(verdicts.map(({ message }) => message)).toEqual(messages);
});
