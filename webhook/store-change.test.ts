import { expect, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { review } from "#test/support/admission.ts";
import { controller, lookups } from "./testing/objects.ts";

const runtimeWith = (s3: { bucket: string; credentialsSecretName?: string }): Runtime => ({
  metadata: { name: "bash", namespace: "n", uid: "1" },
  spec: {
    template: { spec: { containers: [{ name: "runtime", image: "bash" }] } },
    artifactStore: { driver: "S3", s3: { credentialsSecretName: "key", ...s3 } },
  },
  status: { savedWork: { count: 3, names: ["job deploy/apply"] } },
});

test.each([
  ["another bucket", { bucket: "new" }, ["bucket old", "job deploy/apply", "2 more"]],
  ["another key", { bucket: "old", credentialsSecretName: "rotated" }, []],
])("a change to %s names the saved work that it strands", async (_, s3, parts) => {
  const objects = { oldObject: runtimeWith({ bucket: "old" }), object: runtimeWith(s3) };
  const verdict = await review(
    { operation: "UPDATE", kind: "Runtime", namespace: "n", ...objects },
    { lookups: lookups({}), controller },
  );
  expect(verdict).toEqual({ kind: "admitted", warnings: parts.map((part) => expect.stringContaining(part)) });
});
