import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { evaluateCel } from "#apiserver/crd/cel.ts";
import type { Review } from "./check.ts";
import { isPlainJobWorkspace } from "./job-workspace.ts";

interface Webhook {
  readonly name: string;
  readonly matchConditions: readonly { readonly expression: string }[];
}

const controller = "system:serviceaccount:platform:kruntimes-controller";
const rendered = parseAllDocuments(readFileSync("test/e2e/golden/smallest.txt", "utf8")).map((one) => one.toJS());
const webhooks: Webhook[] = rendered.find((object) => object?.kind === "ValidatingWebhookConfiguration").webhooks;
const conditions = webhooks.find(({ name }) => name === "objects.kruntimes.io")?.matchConditions ?? [];

function isSentByChart({ operation, kind, object, requester }: Review): boolean {
  const request = { operation, resource: { resource: `${kind.toLowerCase()}s` }, userInfo: requester };
  return conditions.every(({ expression }) => evaluateCel(expression, { request, object, oldObject: { spec: {} } }));
}

test.each([
  ["PersistentWorkspace", controller, {}, false],
  ["PersistentWorkspace", controller, { ttlSecondsAfterUnused: 60 }, false],
  ["PersistentWorkspace", controller, { pod: { requests: { memory: "1Gi" } } }, true],
  ["PersistentWorkspace", controller, { restoreFrom: { name: "files", archive: "a" } }, true],
  ["PersistentWorkspace", "ann", {}, true],
  ["Run", controller, {}, true],
] as const)("a %s from %s with %j is reviewed by the chart and a local cluster: %s", (kind, username, spec, want) => {
  const object = { metadata: { name: "files", uid: "uid" }, spec: { runtime: "bash", ...spec } };
  for (const operation of ["CREATE", "UPDATE"] as const) {
    const request: Review = { operation, kind, namespace: "ns", object, requester: { username } };
    expect([isSentByChart(request), !isPlainJobWorkspace(request, controller)]).toEqual([want, want]);
  }
});
