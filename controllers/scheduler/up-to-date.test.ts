import { expect, test } from "vitest";
import type { RuntimeIdentity } from "#api/kinds/program-identity.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import { podTemplate } from "#controllers/runtime-pool/pod-template.ts";
import type { PodTemplateSpec } from "#kube/builtin.ts";
import { featuresOfPod } from "./pod-view.ts";
import { desiredFeatures, isUpToDate } from "./up-to-date.ts";

const matchesRuntime = (pod: PodTemplateSpec, runtime: RuntimeSpec) =>
  isUpToDate(featuresOfPod(pod), desiredFeatures(runtime));

test.each<[RuntimeIdentity | undefined, boolean]>([
  [undefined, false],
  [{ serviceAccountName: "new" }, false],
  [{ serviceAccountName: "old", audiences: ["vault"] }, false],
  [{ serviceAccountName: "new", audiences: ["vault", "other"] }, true],
])("a Pod with the identity %j is up to date: %s", (identity, expected) => {
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  const before = { metadata: { name: "bash", uid: "u" }, spec: { template, ...(identity && { identity }) } };
  const pod = podTemplate(before, { image: "kruntimes", clusterUid: "c" });
  expect(matchesRuntime(pod, { template, identity: { serviceAccountName: "new", audiences: ["vault"] } })).toBe(
    expected,
  );
});

test("a Pod of release 0.6.0 is outdated, because a job would lose its TMPDIR there", () => {
  const spec = { template: { spec: { containers: [{ name: "runtime", image: "debian" }] } } };
  const pod = podTemplate({ metadata: { name: "bash", uid: "u" }, spec }, { image: "kruntimes", clusterUid: "c" });
  const metadata = { annotations: { ...pod.metadata?.annotations, [annotations.agentVersion]: "10" } };
  expect([pod, { ...pod, metadata }].map((each) => matchesRuntime(each, spec))).toEqual([true, false]);
});
