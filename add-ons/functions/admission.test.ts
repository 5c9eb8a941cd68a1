import { expect, test } from "vitest";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { KubeObject } from "#api/meta.ts";
import { review } from "#test/support/admission.ts";
import type { Review } from "#webhook/check.ts";
import type { Lookups } from "#webhook/lookups.ts";
import { lookups } from "#webhook/testing/objects.ts";

const metadata = { uid: "uid", name: "greet" };
const program = {
  runtime: "bash",
  source: { inline: "handle() { :; }", inlinePath: "greet.sh" },
  mode: { function: { handler: "greet.handle" } },
};
const functionWith = (spec: object = {}, template: object = {}): FunctionResource => ({
  metadata,
  spec: { template: { spec: { ...program, ...spec }, ...template } },
});
const functionRun: Run = { metadata, spec: program };
const runtime: Runtime = {
  metadata,
  spec: { template: { spec: { containers: [{ name: "runtime", image: "bash:5" }] } } },
};
const denied: Lookups["mayStart"] = async (_user, _namespace, resource) =>
  resource === "runs" ? { allowed: false, why: "" } : { allowed: true };

function decide(object: KubeObject, overrides: Partial<Lookups> = {}, request: Partial<Review> = {}) {
  const defaults: Partial<Lookups> = {
    mayStart: async () => ({ allowed: true }),
    run: async () => undefined,
    runtime: async () => runtime,
  };
  const operation = request.oldObject === undefined ? "CREATE" : "UPDATE";
  const requester = { username: "ann", groups: [] };
  return review(
    { operation, kind: "Function", namespace: "default", object, requester, ...request },
    { lookups: lookups({ ...defaults, ...overrides }), controller: "controller" },
  );
}

test("setting a template requires permission to create Runs, and scaling does not", async () => {
  const oldObject = functionWith();
  const scaled = { ...oldObject, spec: { ...oldObject.spec, replicas: 3 } };
  expect(await decide(oldObject)).toEqual({ kind: "admitted", warnings: [] });
  expect(await decide(oldObject, { mayStart: denied })).toMatchObject({ kind: "forbidden" });
  expect(await decide(functionWith({ priority: 5 }), { mayStart: denied }, { oldObject })).toMatchObject({
    kind: "forbidden",
  });
  expect(await decide(scaled, { mayStart: denied }, { oldObject })).toMatchObject({ kind: "admitted" });
  expect(await decide(oldObject, { mayStart: () => Promise.reject(new Error("away")) })).toMatchObject({
    kind: "undecided",
  });
});

const byNode = { labelSelector: { matchLabels: { app: "a" } }, topologyKey: "kubernetes.io/hostname" };

test.each<[string, FunctionResource, string]>([
  [
    "a Secret that the Runtime does not list",
    functionWith({ env: [{ name: "A", valueFrom: { secretKeyRef: { name: "db", key: "a" } } }] }),
    "spec.template.spec.env[0]",
  ],
  [
    "a malformed handler",
    functionWith({ mode: { function: { handler: "greet" } } }),
    "spec.template.spec.mode.function.handler",
  ],
  [
    "an idle timeout for each replica",
    functionWith({ mode: { function: { handler: "greet.handle", idleTimeoutSeconds: 5 } } }),
    "spec.template.spec.mode.function.idleTimeoutSeconds",
  ],
  [
    "a required affinity term for nodes",
    functionWith({ affinity: { runAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [byNode] } } }),
    "[0].topologyKey",
  ],
  [
    "another user as the submitter",
    functionWith({}, { metadata: { annotations: { "kruntimes.io/submitter": "bob" } } }),
    "spec.template.metadata.annotations[kruntimes.io/submitter]",
  ],
  [
    "a malformed label",
    functionWith({}, { metadata: { labels: { app: "a b" } } }),
    "spec.template.metadata.labels[app]",
  ],
])("a template with %s is rejected, when it is created and when it is changed", async (_, object, path) => {
  const rejected = { kind: "invalid", errors: [{ path: expect.stringContaining(path) }] };
  expect(await decide(object)).toMatchObject(rejected);
  expect(await decide(object, {}, { oldObject: functionWith() })).toMatchObject(rejected);
});

test("a Function with the name of a function Run is admitted with a warning", async () => {
  expect(await decide(functionWith(), { run: async () => functionRun })).toMatchObject({
    kind: "admitted",
    warnings: [expect.stringContaining('the function Run "greet" receives the calls')],
  });
});

test("a Run can have the name of a Function only if it would not take over the calls", async () => {
  const create = (run: Run) => decide(run, { function: async () => functionWith() }, { kind: "Run" });
  expect(await create(functionRun)).toMatchObject({ kind: "invalid", errors: [{ path: "metadata.name" }] });
  expect(await create({ metadata, spec: { ...program, termination: { mode: "Immediate" } } })).toMatchObject({
    kind: "admitted",
  });
  expect(await create({ metadata, spec: { runtime: "bash", source: { inline: "true" } } })).toMatchObject({
    kind: "admitted",
  });
});

test("only the controller can make a Run a replica, but anyone can cancel one", async () => {
  const owner = { apiVersion: "kruntimes.io/v1alpha1", kind: "Function", name: "greet", uid: "1", controller: true };
  const replica: Run = { metadata: { ...metadata, ownerReferences: [owner] }, spec: program };
  const cancelled: Run = { ...replica, spec: { ...program, termination: { mode: "Immediate" } } };
  const requester = { username: "controller", groups: [] };
  expect(await decide(replica, {}, { kind: "Run" })).toMatchObject({ kind: "forbidden" });
  expect(await decide(replica, {}, { kind: "Run", oldObject: functionRun })).toMatchObject({ kind: "forbidden" });
  expect(await decide(replica, {}, { kind: "Run", requester })).toMatchObject({ kind: "admitted" });
  expect(await decide(cancelled, {}, { kind: "Run", oldObject: replica })).toMatchObject({ kind: "admitted" });
});
