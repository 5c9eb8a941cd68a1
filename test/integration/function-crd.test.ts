/** The rules of the Function CRD, which hold even if the webhook is skipped. */
import { expect, test } from "vitest";
import { functions } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { rejectionOf, setup } from "#apiserver/testing/setup.ts";

const api = setup({ crds: platformCrds() }).client.of(functions);
const program = {
  runtime: "bash",
  source: { inline: "handle() { :; }", inlinePath: "greet.sh" },
  mode: { function: { handler: "greet.handle" } },
};
const create = (name: string, replica: object = {}, spec: object = {}) =>
  api.create({
    metadata: { name, namespace: "default" },
    spec: { ...spec, template: { spec: { ...program, ...replica } } },
  });

test.each<[string, object, object?]>([
  ["spec.template.spec.workspace", { workspace: { name: "files" } }],
  ["spec.template.spec.timeout", { timeout: "1m" }],
  ["spec.template.spec.termination", { termination: { mode: "Drain" } }],
  ["spec.template.spec.retryPolicy", { retryPolicy: {} }],
  ["spec.template.spec.ttlSecondsAfterFinished", { ttlSecondsAfterFinished: 1 }],
  ["spec.template.spec.mode", { mode: { task: {} }, source: { inline: "true" } }],
  ["spec.template.spec.mode", { mode: undefined }],
  ["spec.template.spec.source", { source: { inline: "true" } }],
  ["spec.replicas", {}, { replicas: 2, autoscaling: { minReplicas: 0, maxReplicas: 3 } }],
  ["spec.autoscaling", {}, { autoscaling: { minReplicas: 4, maxReplicas: 3 } }],
])("a Function with a wrong %s is rejected", async (field, replica, spec) => {
  const { status } = await rejectionOf(create("wrong", replica, spec));
  expect(status.details?.causes).toMatchObject([{ field }]);
});

test("unlike the spec of a Run, the template can be changed", async () => {
  const { metadata } = await create("greet");
  const changed = await api.patch(metadata, { spec: { template: { spec: { runtime: "other" } } } });
  expect(changed.spec).toMatchObject({ replicas: 1, template: { spec: { runtime: "other" } } });
});
