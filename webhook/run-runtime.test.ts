import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { Lookups } from "./lookups.ts";
import { runtimeErrors } from "./run-runtime.ts";
import { lookups } from "./testing/objects.ts";

const noRuntime = lookups({ runtime: async () => undefined });

const lists = (spec: Partial<Runtime["spec"]>): Lookups =>
  lookups({
    runtime: async (namespace, name) => ({
      metadata: { uid: "uid", name, namespace },
      spec: { template: { spec: { containers: [{ name: "runtime", image: "debian" }] } }, ...spec },
    }),
  });
const fromSecret: RunSpec["env"] = [
  { name: "A", value: "1" },
  { name: "B", valueFrom: { secretKeyRef: { name: "db", key: "password", optional: true } } },
];

const artifact: ArtifactRef = {
  name: "a",
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: "runs/u/artifacts/a", volumeClaimName: "one" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
};

const references: Record<string, { spec: Partial<RunSpec>; lookups: Lookups; rejected: string[] }> = {
  "a Secret that the Runtime lists": { spec: { env: fromSecret }, lookups: lists({ secrets: ["db"] }), rejected: [] },
  "a Secret that it does not list, even an optional one": {
    spec: { env: fromSecret },
    lookups: lists({ secrets: ["other"], configMaps: ["db"] }),
    rejected: ["spec.env[1].valueFrom.secretKeyRef.name"],
  },
  "a ConfigMap that it does not list": {
    spec: { env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "c", key: "k" } } }] },
    lookups: lists({ secrets: ["c"] }),
    rejected: ["spec.env[0].valueFrom.configMapKeyRef.name"],
  },
  "credentials that it does not list": {
    spec: { source: { repoURL: "https://example.com/a", credentialsSecretName: "git" } },
    lookups: lists({}),
    rejected: ["spec.source.credentialsSecretName"],
  },
  "an artifact of another store": {
    spec: { artifactInputs: [{ ref: artifact, path: "a" }] },
    lookups: lists({ artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "two" } } }),
    rejected: ["spec.artifactInputs[0].ref"],
  },
  "an artifact of its store": {
    spec: { artifactInputs: [{ ref: artifact, path: "a" }] },
    lookups: lists({ artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "one" } } }),
    rejected: [],
  },
  "a Runtime that does not exist yet": { spec: { env: fromSecret }, lookups: noRuntime, rejected: [] },
};

test.each(Object.entries(references))("a Run may refer to what its Runtime has: %s", async (_, testCase) => {
  const spec = { runtime: "bash", source: { inline: "true" }, ...testCase.spec };
  const object: Run = { metadata: { uid: "uid", name: "r", namespace: "n" }, spec };
  const errors = await runtimeErrors(object, "n", testCase.lookups);
  expect(errors.map(({ path }) => path)).toEqual(testCase.rejected);
});
