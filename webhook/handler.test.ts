import { expect, test } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { controllerReference } from "#kube/builtin.ts";
import { type ApiHandler, memoryTransport } from "#kube/in-process-transport.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { createHandler } from "./handler.ts";
import { liveLookups } from "./lookups.ts";
import { controller } from "./testing/objects.ts";

function arrange() {
  const clock = new VirtualClock();
  const api = new FakeApi();
  /** The API server's response to the access review for a workspace. */
  let access: object | undefined;
  const reviewingApi: ApiHandler = {
    async handle(request) {
      if (!request.path.endsWith("/subjectaccessreviews")) return api.handle(request);

      await api.before(request);
      return { status: access };
    },
    watch: (request) => api.watch(request),
  };
  const client = createClient(memoryTransport(reviewingApi, clock));
  const handler = createHandler({
    addOns: webhookAddOns,
    lookups: liveLookups(() => client, clock),
    controller,
    clock,
    logger: silentLogger,
  });
  const send = async (body: unknown) => {
    const { status, body: text } = await handler.handle({
      body: typeof body === "string" ? body : JSON.stringify(body),
    });
    return { status, reply: status === 200 ? JSON.parse(text) : text };
  };

  const stubReviews = (status: object) => {
    access = status;
  };

  const metricSamples = () =>
    handler.metrics()[0]?.samples.map(({ labels, value }) => [...Object.values(labels ?? {}), value]);
  return { clock, api, client, send, stubReviews, metricSamples };
}

interface ReviewOptions {
  readonly userInfo?: object;
  readonly kind?: unknown;
  readonly operation?: unknown;
  readonly object?: object | null;
  readonly oldObject?: object;
  readonly subResource?: string;
  readonly namespace?: unknown;
  readonly group?: unknown;
}

const admissionReview = ({ kind = "Run", group = "kruntimes.io", ...rest }: ReviewOptions) => ({
  apiVersion: "admission.k8s.io/v1",
  kind: "AdmissionReview",
  request: {
    uid: "question",
    kind: { group, version: "v1alpha1", kind },
    namespace: "n",
    operation: "CREATE",
    userInfo: { username: "ann", groups: ["devs"] },
    ...rest,
  },
});

const run = (spec: object, name = "a") => ({ metadata: { name, namespace: "n" }, spec: { runtime: "bash", ...spec } });
const valid = run({ source: { inline: "true" } });
const inAbsentWorkspace = run({ source: { inline: "true" }, workspace: { name: "w" } });

const admitted: Record<string, ReviewOptions> = {
  "a valid Run": { object: valid },
  "an update that adds no error": { operation: "UPDATE", object: valid, oldObject: valid },
  "a kruntimes status, which the statecharts validate": {
    subResource: "status",
    operation: "UPDATE",
    object: { spec: 1 },
  },
  "a deletion": { operation: "DELETE", object: null },
  "a kind from another group with a kruntimes name": { group: "example.com", object: { metadata: { name: "a" } } },
  "a kind without rules": { kind: "Other", object: { metadata: { name: "a" } } },
};

test.each(Object.entries(admitted))("%s is admitted", async (_, options) => {
  const { send } = arrange();
  expect(await send(admissionReview(options))).toEqual({
    status: 200,
    reply: {
      apiVersion: "admission.k8s.io/v1",
      kind: "AdmissionReview",
      response: { uid: "question", allowed: true },
    },
  });
});

test.each([
  [{ operation: "UPDATE", object: valid }, "the UPDATE of a Run has no oldObject"],
  [{ operation: "UPDATE", object: null, oldObject: valid }, "the UPDATE of a Run has no object"],
  [{ operation: "CREATE", object: null }, "the CREATE of a Run has no object"],
])("a request that lacks a required field is rejected as malformed: %j", async (options, why) => {
  const { send } = arrange();
  expect(await send(admissionReview(options))).toEqual({ status: 400, reply: expect.stringContaining(why) });
});

let deep: object = {};
for (let level = 0; level < 3000; level++) deep = { a: deep };
const jobs = (value: unknown) => ({
  jobs: { a: { "runs-on": "bash", strategy: { matrix: { x: [value] } }, steps: [{ name: "s", run: "true" }] } },
});

const malformed: Record<string, { options: ReviewOptions; expectedMessage: RegExp }> = {
  "a malformed spec": {
    options: { object: { metadata: { name: "a" }, spec: null } },
    expectedMessage: /^object\.spec must be object/,
  },
  "a list with a malformed item": {
    options: { object: run({ source: { inline: "true" }, env: [null] }) },
    expectedMessage: /^object\.spec\.env\.0 must be object: the object is not a valid Run/,
  },
  "malformed owners": {
    options: {
      kind: "WorkflowRun",
      object: { metadata: { name: "a", ownerReferences: 5 }, spec: { workflowRef: { name: "w" } } },
    },
    expectedMessage: /^object\.metadata\.ownerReferences must be array/,
  },
  "a malformed old object": {
    options: {
      operation: "UPDATE",
      kind: "Workflow",
      object: { metadata: {}, spec: jobs(1) },
      oldObject: { metadata: {}, spec: { jobs: { a: null } } },
    },
    expectedMessage: /^oldObject\.spec/,
  },
  "a malformed namespace": {
    options: { namespace: deep },
    expectedMessage: /^the namespace of the request is not a string/,
  },
  "a malformed operation": {
    options: { operation: deep },
    expectedMessage: /^the operation of the request is not a string/,
  },
  "a malformed kind": { options: { kind: ["Run"] }, expectedMessage: /^the kind of the request is not a string/ },
  "a kind in no group": { options: { group: deep }, expectedMessage: /^the group of the request is not a string/ },
};

test.each(Object.entries(malformed))(
  "a request that no API server would send is malformed, not an internal error: %s",
  async (_, { options, expectedMessage }) => {
    const { send } = arrange();
    const { status, reply } = await send(admissionReview({ object: valid, ...options }));
    expect([status, reply]).toEqual([400, expect.stringMatching(expectedMessage)]);
  },
);

test("a small body that would be large in memory is rejected before it is parsed", async () => {
  const body = JSON.stringify(admissionReview({ object: valid })).replace("{", `{"a":[${"{},".repeat(500_000)}0],`);
  expect(await arrange().send(body)).toEqual({ status: 400, reply: "the body has more than 500000 values\n" });
});

test("a list longer than an API server allows is malformed, before rules inspect its items", async () => {
  const steps = Array.from({ length: 20_000 }, () => ({ name: "s" }));
  const object = { metadata: { name: "a" }, spec: { jobs: { a: { "runs-on": "bash", steps } } } };
  const { status, reply } = await arrange().send(admissionReview({ kind: "Workflow", object }));
  expect([status, reply]).toEqual([
    400,
    expect.stringMatching(/^object\.spec\.jobs\.a\.steps .* the object is not a valid/),
  ]);
});

test("a body of any other kind gets an error that names what is supported", async () => {
  const { send } = arrange();
  const expectedMessage = "object list is not supported; expected admission.k8s.io/v1 AdmissionReview\n";
  expect(await send({ apiVersion: deep, kind: [] })).toEqual({ status: 400, reply: expectedMessage });
});

test("an excessively nested spec is rejected like any other error, on create and update", async () => {
  const { send } = arrange();
  const object = { metadata: { name: "a" }, spec: jobs(deep) };
  const before = { metadata: { name: "a" }, spec: jobs(1) };
  for (const options of [{ object }, { operation: "UPDATE", object, oldObject: before }]) {
    const { status, reply } = await send(admissionReview({ kind: "Workflow", ...options }));
    expect([status, reply.response?.status.code]).toEqual([200, 422]);
  }
});

test("a rejection has each field's path, the problem and the fix, as kubectl shows them", async () => {
  const { send } = arrange();
  const object = run({ isolation: "Pod", affinity: {}, env: [{ name: "KRUNTIME_OUTPUTS", value: "x" }] });
  const { status, reply } = await send(admissionReview({ object }));
  expect(status).toBe(200);
  const { allowed, status: rejection } = reply.response;
  expect(allowed).toBe(false);
  expect(rejection).toMatchObject({
    code: 422,
    reason: "Invalid",
    details: { kind: "Run", group: "kruntimes.io", name: "a" },
  });
  expect(rejection.message).toMatch(
    /^Run\.kruntimes\.io "a" is invalid: \[spec\.env\[0\]\.name: .*spec\.isolation: an isolated Run/,
  );
  const fields = rejection.details.causes.map(({ field }: { field: string }) => field);
  expect(fields).toEqual(["spec.env[0].name", "spec.isolation"]);
  expect(rejection.details.causes[1].message).not.toContain("spec.isolation");
});

test("a workspace is looked up when the Run is created", async () => {
  const { client, send, stubReviews } = arrange();
  stubReviews({ allowed: true });
  const { reply } = await send(admissionReview({ object: inAbsentWorkspace }));
  expect(reply.response.status.message).toContain("there is no PersistentWorkspace w in namespace n");
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  expect((await send(admissionReview({ object: inAbsentWorkspace }))).reply.response.allowed).toBe(true);
});

test("a name that is yet to be generated is reported by its prefix", async () => {
  const { send } = arrange();
  const { spec } = inAbsentWorkspace;
  const { reply } = await send(admissionReview({ object: { metadata: { generateName: "a-", namespace: "n" }, spec } }));
  expect(reply.response.status.details.name).toBe("a-");
});

test("a user who may not use the workspace gets a 403, as from RBAC", async () => {
  const { client, send, stubReviews } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  stubReviews({ allowed: false });
  const { status, reply } = await send(admissionReview({ object: inAbsentWorkspace }));
  expect([status, reply.response.allowed]).toEqual([200, false]);
  expect(reply.response.status).toMatchObject({
    code: 403,
    reason: "Forbidden",
    details: { name: "a", group: "kruntimes.io", kind: "runs" },
  });
  expect(reply.response.status.message).toMatch(/^runs\.kruntimes\.io "a" is forbidden: user "ann" may not use/);
});

test("the controller is identified by the configured name", async () => {
  const { client, send, stubReviews } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  // A review would allow it if one were requested.
  stubReviews({ allowed: true });
  const review = admissionReview({ object: inAbsentWorkspace, userInfo: { username: controller } });
  expect((await send(review)).reply.response.status).toMatchObject({ code: 403 });
});

test("the controller's proof takes two reads from the API server's cache, without the WorkflowRun's status", async () => {
  const { api, client, send } = arrange();
  const owner = await client.of(workflowRuns).create({ metadata: { name: "ci", namespace: "n" }, spec: { jobs: {} } });
  const { uid } = owner.metadata;
  const jobMetadata = {
    namespace: "n",
    labels: { [labels.workflowRunUID]: uid, [labels.job]: "build" },
    ownerReferences: [controllerReference(workflowRuns, owner)],
  };
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", ...jobMetadata }, spec: { runtime: "bash" } });
  const requests: unknown[] = [];
  api.before = ({ path, query, accept }) => {
    requests.push([path.replace(/^.*\/namespaces\/n\//, ""), query, accept]);
  };

  const object = { ...inAbsentWorkspace, metadata: { name: "a", ...jobMetadata } };
  const { reply } = await send(admissionReview({ object, userInfo: { username: controller } }));
  expect(reply.response).toEqual({ uid: "question", allowed: true });
  expect(requests).toEqual([
    ["persistentworkspaces/w", { resourceVersion: "0" }, undefined],
    ["workflowruns/ci", { resourceVersion: "0" }, expect.stringContaining("as=PartialObjectMetadata")],
  ]);
});

test("a permission that cannot be checked is denied under any failurePolicy, and clients may retry", async () => {
  const { api, send } = arrange();
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "etcd is away"));
  };

  const { status, reply } = await send(admissionReview({ object: inAbsentWorkspace }));
  expect([status, reply.response.allowed, reply.response.status.code]).toEqual([200, false, 503]);
  expect(reply.response.status.message).toContain("etcd is away");
  // Kubernetes turns this into a Retry-After header. Without it, clients give up.
  expect(reply.response.status.details.retryAfterSeconds).toBe(1);
});

test("a request without a user is rejected if a permission is needed", async () => {
  const { send } = arrange();
  const { reply } = await send(admissionReview({ object: inAbsentWorkspace, userInfo: {} }));
  expect(reply.response).toMatchObject({ allowed: false, status: { code: 503 } });
  expect((await send(admissionReview({ object: valid, userInfo: {} }))).reply.response.allowed).toBe(true);
});

const hangs = { lookup: /persistentworkspaces/, review: /subjectaccessreviews/ };

test.each(Object.entries(hangs))("a hanging %s times out before the API server's webhook timeout", async (_, path) => {
  const { api, client, clock, send } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  api.before = (request) => (path.test(request.path) ? new Promise(() => {}) : undefined);
  const pending = send(admissionReview({ object: inAbsentWorkspace }));
  await clock.elapse(3500);
  expect((await pending).reply.response).toMatchObject({ allowed: false, status: { code: 503 } });
});

test("if no permission is involved, an API server failure is an HTTP error, so the failurePolicy decides", async () => {
  const { api, send } = arrange();
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "etcd is away"));
  };

  const object = { metadata: { name: "a", namespace: "n" }, spec: { workflowRef: { name: "ci" } } };
  expect(await send(admissionReview({ kind: "WorkflowRun", object }))).toEqual({
    status: 500,
    reply: "etcd is away\n",
  });
});

test.each([
  ["no JSON", "{", "the body is not valid JSON\n"],
  [
    "another version",
    { apiVersion: "admission.k8s.io/v1beta1", kind: "AdmissionReview" },
    "v1beta1 AdmissionReview is not",
  ],
  ["something else", "null", "is not supported"],
  ["no request", { apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview" }, "has no request with a uid"],
])("%s is rejected as malformed", async (_, body, message) => {
  const { status, reply } = await arrange().send(body);
  expect(status).toBe(400);
  expect(reply).toContain(message);
});

test("reviews are counted by outcome", async () => {
  const { api, send, metricSamples } = arrange();
  await send(admissionReview({ object: valid }));
  await send(admissionReview({ object: valid }));
  await send(admissionReview({ object: run({ isolation: "Pod", affinity: {} }) }));
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "away"));
  };

  await send(admissionReview({ object: inAbsentWorkspace }));
  expect(metricSamples()).toEqual([
    ["CREATE", "Run", "admitted", 2],
    ["CREATE", "Run", "refused", 1],
    ["CREATE", "Run", "failed", 1],
  ]);
});

test("caller-supplied names are neither counted nor retained", async () => {
  const { send, metricSamples } = arrange();
  for (let i = 0; i < 50; i++) {
    await send(admissionReview({ operation: `OP${i}`, kind: `Kind${i}`, group: "example.com", object: valid }));
    await send(admissionReview({ operation: "CREATE", kind: `Kind${i}`, object: valid }));
    await send(admissionReview({ operation: "CREATE", kind: "Run", group: `${i}.example.com`, object: valid }));
    await send({ apiVersion: `v${i}`, kind: `Kind${i}` });
  }

  expect(metricSamples()).toEqual([
    ["other", "other", "admitted", 50],
    ["CREATE", "other", "admitted", 100],
    ["other", "other", "failed", 50],
  ]);
});
