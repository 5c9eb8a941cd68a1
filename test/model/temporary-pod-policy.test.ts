/** Checks the policy that limits the run-extension-api's permission to patch Runtimes, as the chart renders it. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { annotations } from "#api/labels.ts";
import { evaluateCel } from "#apiserver/crd/cel.ts";

// This rendering has `policies.enabled: false`, which must not remove the policy.
const rendered = parseAllDocuments(readFileSync("test/e2e/golden/smallest.txt", "utf8")).map((one) => one.toJS());
const specOf = (kind: string) =>
  rendered.find((object) => object?.kind === kind && object.metadata.name === "kruntimes-run-extension-api").spec;
const policy = specOf("ValidatingAdmissionPolicy");

function evaluate({ expression }: { expression: string }, request: object, object?: object, old?: object): unknown {
  return evaluateCel(expression, { request, object, oldObject: old });
}

const runtime = (metadata: object = {}, spec: object = { replicas: 0 }) => ({
  metadata: { name: "bash", ...metadata },
  spec,
});
const request = { [annotations.readUntil]: "2026-01-01T00:10:00Z" };

test("the policy denies, and applies to the run-extension-api", () => {
  const userInfo = { username: "system:serviceaccount:platform:kruntimes-run-extension-api" };
  expect(evaluate(policy.matchConditions[0], { userInfo })).toBe(true);
  expect(evaluate(policy.matchConditions[0], { userInfo: { username: "ann" } })).toBe(false);
  expect(specOf("ValidatingAdmissionPolicyBinding").validationActions).toEqual(["Deny"]);
});

test.each([
  ["requests a Pod", runtime(), runtime({ annotations: request, managedFields: [] }), true],
  [
    "extends a request",
    runtime({ annotations: { a: "1", [annotations.readUntil]: "2025-01-01T00:00:00Z" } }),
    runtime({ annotations: { a: "1", ...request } }),
    true,
  ],
  ["changes the spec", runtime(), runtime({ annotations: request }, { replicas: 1 }), false],
  ["adds another annotation", runtime(), runtime({ annotations: { a: "1" } }), false],
  ["changes another annotation", runtime({ annotations: { a: "1" } }), runtime({ annotations: { a: "2" } }), false],
  ["removes another annotation", runtime({ annotations: { a: "1" } }), runtime(), false],
  ["changes a label", runtime({ labels: { a: "1" } }), runtime({ labels: { a: "2" } }), false],
  ["adds an owner", runtime(), runtime({ ownerReferences: [{ uid: "u" }] }), false],
  ["removes a finalizer", runtime({ finalizers: ["a"] }), runtime(), false],
])("the run-extension-api can only request a temporary Pod: it %s", (_, before, after, isAdmitted) => {
  expect(evaluate(policy.validations[0], {}, after, before)).toBe(isAdmitted);
});
