import { expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { workflows } from "#api/resources.ts";
import { managerOf, matchesStored } from "./ownership.ts";

const metadata = { name: "nightly", uid: "uid" };

test.each([
  [{ annotations: { [annotations.lastApplied]: "{}" } }, "kubectl apply"],
  [{ annotations: { "meta.helm.sh/release-name": "etl" } }, "Helm"],
  [{ annotations: { "argocd.argoproj.io/tracking-id": "etl" } }, "Argo CD"],
  [{ labels: { "kustomize.toolkit.fluxcd.io/name": "etl" } }, "Flux"],
  [{ managedFields: [{ manager: "Terraform", operation: "Apply" }] }, "Terraform"],
  [{ managedFields: [{ manager: "kubectl-patch", operation: "Update" }] }, undefined],
  [{ managedFields: [{ manager: "monitor", operation: "Apply", subresource: "status" }] }, undefined],
])("the manager of an object with %j is %s", (marks, manager) => {
  expect(managerOf({ metadata: { ...metadata, ...marks } })).toBe(manager);
});

test.each([true, false])("a file matches what kubectl stored for it, after suspend was set to %s", (suspend) => {
  const cron = "0 0 * * *";
  const spec = { true: { schedule: [{ cron, suspend }] }, inputs: { date: { type: "string" } }, env: { SIZE: 1 } };
  const file = (SIZE: string) => ({
    resource: workflows,
    object: { metadata, spec: { on: { schedule: [{ cron }] }, inputs: { date: {} }, env: { SIZE } } },
  });
  expect(matchesStored(file("1"), { metadata, spec })).toBe(true);
  expect(matchesStored(file("2"), { metadata, spec })).toBe(false);
});
