import { expect, test } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { controllerReference } from "#kube/builtin.ts";
import { createClient } from "#kube/client.ts";
import { type ApiHandler, memoryTransport } from "#kube/in-process-transport.ts";
import { TinyApi } from "#kube/testing/tiny-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { createHandler } from "./handler.ts";
import { liveLookups } from "./lookups.ts";
import { controller } from "./testing/objects.ts";

function arrange() {
  const clock = new VirtualClock();
  const api = new TinyApi();
  /** The API server's response to the access review for a workspace. */
  let access: object | undefined;
  const answering: ApiHandler = {
    async handle(request) {
      if (!request.path.endsWith("/subjectaccessreviews")) return api.handle(request);
      await api.before(request);
      return { status: access };
    },
    watch: (request) => api.watch(request),
  };
  const client = createClient(memoryTransport(answering, clock));
  const handler = createHandler({ lookups: liveLookups(() => client, clock), controller, clock, logger: silentLogger });
  const ask = async (body: unknown) => {
    const { status, body: text } = await handler.handle({
      body: typeof body === "string" ? body : JSON.stringify(body),
    });
    return { status, answer: status === 200 ? JSON.parse(text) : text };
  };
  const answerReviews = (status: object) => {
    access = status;
  };
  const shown = () => handler.metrics()[0]?.samples.map(({ labels, value }) => [...Object.values(labels ?? {}), value]);
  return { clock, api, client, ask, answerReviews, shown };
}

interface Given {
  readonly userInfo?: object;
  readonly kind?: unknown;
  readonly operation?: unknown;
  readonly object?: object | null;
  readonly oldObject?: object;
  readonly subResource?: string;
  readonly namespace?: unknown;
  readonly group?: unknown;
}

const question = ({ kind = "Run", group = "kruntimes.io", ...rest }: Given) => ({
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

const admitted: Record<string, Given> = {
  "a valid Run": { object: valid },
  "a change that makes nothing wrong": { operation: "UPDATE", object: valid, oldObject: valid },
  "a kruntimes status, which the statecharts validate": {
    subResource: "status",
    operation: "UPDATE",
    object: { spec: 1 },
  },
  "a deletion": { operation: "DELETE", object: null },
  "a kind from another group with a kruntimes name": { group: "example.com", object: { metadata: { name: "a" } } },
  "a kind that no rule is about": { kind: "Other", object: { metadata: { name: "a" } } },
};

test.each(Object.entries(admitted))("%s is admitted", async (_, given) => {
  const { ask } = arrange();
  expect(await ask(question(given))).toEqual({
    status: 200,
    answer: {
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
])("a request that lacks a required field is rejected as malformed: %j", async (given, why) => {
  const { ask } = arrange();
  expect(await ask(question(given))).toEqual({ status: 400, answer: expect.stringContaining(why) });
});

let deep: object = {};
for (let level = 0; level < 3000; level++) deep = { a: deep };
const jobs = (value: unknown) => ({
  jobs: { a: { "runs-on": "bash", strategy: { matrix: { x: [value] } }, steps: [{ name: "s", run: "true" }] } },
});

const formless: Record<string, { given: Given; expectedMessage: RegExp }> = {
  "a spec that is none": {
    given: { object: { metadata: { name: "a" }, spec: null } },
    expectedMessage: /^object\.spec must be object/,
  },
  "a list of nothing": {
    given: { object: run({ source: { inline: "true" }, env: [null] }) },
    expectedMessage: /^object\.spec\.env\.0 must be object: the object is not a valid Run/,
  },
  "owners that are none": {
    given: {
      kind: "WorkflowRun",
      object: { metadata: { name: "a", ownerReferences: 5 }, spec: { workflowRef: { name: "w" } } },
    },
    expectedMessage: /^object\.metadata\.ownerReferences must be array/,
  },
  "something before that was never stored": {
    given: {
      operation: "UPDATE",
      kind: "Workflow",
      object: { metadata: {}, spec: jobs(1) },
      oldObject: { metadata: {}, spec: { jobs: { a: null } } },
    },
    expectedMessage: /^oldObject\.spec/,
  },
  "a namespace that is none": {
    given: { namespace: deep },
    expectedMessage: /^the namespace of the request is not a string/,
  },
  "an operation that is none": {
    given: { operation: deep },
    expectedMessage: /^the operation of the request is not a string/,
  },
  "a kind that is none": { given: { kind: ["Run"] }, expectedMessage: /^the kind of the request is not a string/ },
  "a kind in no group": { given: { group: deep }, expectedMessage: /^the group of the request is not a string/ },
};

test.each(Object.entries(formless))(
  "a request that no API server would send is malformed, not an internal error: %s",
  async (_, { given, expectedMessage }) => {
    const { ask } = arrange();
    const { status, answer } = await ask(question({ object: valid, ...given }));
    expect([status, answer]).toEqual([400, expect.stringMatching(expectedMessage)]);
  },
);

test("a small body that would be large in memory is rejected before it is parsed", async () => {
  const body = JSON.stringify(question({ object: valid })).replace("{", `{"a":[${"{},".repeat(500_000)}0],`);
  expect(await arrange().ask(body)).toEqual({ status: 400, answer: "the body has more than 500000 values\n" });
});

test("a list longer than an API server allows is malformed, before rules inspect its items", async () => {
  const steps = Array.from({ length: 20_000 }, () => ({ name: "s" }));
  const object = { metadata: { name: "a" }, spec: { jobs: { a: { "runs-on": "bash", steps } } } };
  const { status, answer } = await arrange().ask(question({ kind: "Workflow", object }));
  expect([status, answer]).toEqual([
    400,
    expect.stringMatching(/^object\.spec\.jobs\.a\.steps .* the object is not a valid/),
  ]);
});

test("a body of any other kind gets an error that names what is supported", async () => {
  const { ask } = arrange();
  const expectedMessage = "object list is not supported; expected admission.k8s.io/v1 AdmissionReview\n";
  expect(await ask({ apiVersion: deep, kind: [] })).toEqual({ status: 400, answer: expectedMessage });
});

test("an excessively nested spec is rejected like any other error, on create and update", async () => {
  const { ask } = arrange();
  const object = { metadata: { name: "a" }, spec: jobs(deep) };
  const before = { metadata: { name: "a" }, spec: jobs(1) };
  for (const given of [{ object }, { operation: "UPDATE", object, oldObject: before }]) {
    const { status, answer } = await ask(question({ kind: "Workflow", ...given }));
    expect([status, answer.response?.status.code]).toEqual([200, 422]);
  }
});

test("a rejection has each field's path, the problem and the fix, as kubectl shows them", async () => {
  const { ask } = arrange();
  const object = run({ isolation: "Pod", affinity: {}, env: [{ name: "KRUNTIME_OUTPUTS", value: "x" }] });
  const { status, answer } = await ask(question({ object }));
  expect(status).toBe(200);
  const { allowed, status: refusal } = answer.response;
  expect(allowed).toBe(false);
  expect(refusal).toMatchObject({
    code: 422,
    reason: "Invalid",
    details: { kind: "Run", group: "kruntimes.io", name: "a" },
  });
  expect(refusal.message).toMatch(
    /^Run\.kruntimes\.io "a" is invalid: \[spec\.env\[0\]\.name: .*spec\.isolation: an isolated Run/,
  );
  const fields = refusal.details.causes.map(({ field }: { field: string }) => field);
  expect(fields).toEqual(["spec.env[0].name", "spec.isolation"]);
  expect(refusal.details.causes[1].message).not.toContain("spec.isolation");
});

test("a workspace is looked up when the Run is created", async () => {
  const { client, ask, answerReviews } = arrange();
  answerReviews({ allowed: true });
  const { answer } = await ask(question({ object: inAbsentWorkspace }));
  expect(answer.response.status.message).toContain("there is no PersistentWorkspace w in namespace n");
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  expect((await ask(question({ object: inAbsentWorkspace }))).answer.response.allowed).toBe(true);
});

test("a name that is yet to be generated is reported by its prefix", async () => {
  const { ask } = arrange();
  const { spec } = inAbsentWorkspace;
  const { answer } = await ask(question({ object: { metadata: { generateName: "a-", namespace: "n" }, spec } }));
  expect(answer.response.status.details.name).toBe("a-");
});

test("a user who may not use the workspace gets a 403, as from RBAC", async () => {
  const { client, ask, answerReviews } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  answerReviews({ allowed: false });
  const { status, answer } = await ask(question({ object: inAbsentWorkspace }));
  expect([status, answer.response.allowed]).toEqual([200, false]);
  expect(answer.response.status).toMatchObject({
    code: 403,
    reason: "Forbidden",
    details: { name: "a", group: "kruntimes.io", kind: "runs" },
  });
  expect(answer.response.status.message).toMatch(/^runs\.kruntimes\.io "a" is forbidden: user "ann" may not use/);
});

test("the controller is identified by the configured name", async () => {
  const { client, ask, answerReviews } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  // A review would allow it if one were requested.
  answerReviews({ allowed: true });
  const asked = question({ object: inAbsentWorkspace, userInfo: { username: controller } });
  expect((await ask(asked)).answer.response.status).toMatchObject({ code: 403 });
});

test("the controller's proof takes two reads from the API server's cache, without the WorkflowRun's status", async () => {
  const { api, client, ask } = arrange();
  const owner = await client.of(workflowRuns).create({ metadata: { name: "ci", namespace: "n" }, spec: { jobs: {} } });
  const { uid } = owner.metadata;
  const ofJob = {
    namespace: "n",
    labels: { [labels.workflowRunUID]: uid, [labels.job]: "build" },
    ownerReferences: [controllerReference(workflowRuns, owner)],
  };
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", ...ofJob }, spec: { runtime: "bash" } });
  const asked: unknown[] = [];
  api.before = ({ path, query, accept }) => {
    asked.push([path.replace(/^.*\/namespaces\/n\//, ""), query, accept]);
  };
  const object = { ...inAbsentWorkspace, metadata: { name: "a", ...ofJob } };
  const { answer } = await ask(question({ object, userInfo: { username: controller } }));
  expect(answer.response).toEqual({ uid: "question", allowed: true });
  expect(asked).toEqual([
    ["persistentworkspaces/w", { resourceVersion: "0" }, undefined],
    ["workflowruns/ci", { resourceVersion: "0" }, expect.stringContaining("as=PartialObjectMetadata")],
  ]);
});

test("a permission that cannot be checked is denied under any failurePolicy, and clients may retry", async () => {
  const { api, ask } = arrange();
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "etcd is away"));
  };
  const { status, answer } = await ask(question({ object: inAbsentWorkspace }));
  expect([status, answer.response.allowed, answer.response.status.code]).toEqual([200, false, 503]);
  expect(answer.response.status.message).toContain("etcd is away");
  // Kubernetes turns this into a Retry-After header. Without it, clients give up.
  expect(answer.response.status.details.retryAfterSeconds).toBe(1);
});

test("a request without a user is rejected if a permission is needed", async () => {
  const { ask } = arrange();
  const { answer } = await ask(question({ object: inAbsentWorkspace, userInfo: {} }));
  expect(answer.response).toMatchObject({ allowed: false, status: { code: 503 } });
  expect((await ask(question({ object: valid, userInfo: {} }))).answer.response.allowed).toBe(true);
});

const hangs = { lookup: /persistentworkspaces/, review: /subjectaccessreviews/ };

test.each(Object.entries(hangs))("a hanging %s times out before the API server's webhook timeout", async (_, path) => {
  const { api, client, clock, ask } = arrange();
  await client.of(persistentWorkspaces).create({ metadata: { name: "w", namespace: "n" }, spec: { runtime: "bash" } });
  api.before = (request) => (path.test(request.path) ? new Promise(() => {}) : undefined);
  const asked = ask(question({ object: inAbsentWorkspace }));
  await clock.elapse(3500);
  expect((await asked).answer.response).toMatchObject({ allowed: false, status: { code: 503 } });
});

test("if no permission is involved, an API server failure is an HTTP error, so the failurePolicy decides", async () => {
  const { api, ask } = arrange();
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "etcd is away"));
  };
  const object = { metadata: { name: "a", namespace: "n" }, spec: { workflowRef: { name: "ci" } } };
  expect(await ask(question({ kind: "WorkflowRun", object }))).toEqual({ status: 500, answer: "etcd is away\n" });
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
  const { status, answer } = await arrange().ask(body);
  expect(status).toBe(400);
  expect(answer).toContain(message);
});

test("reviews are counted by outcome", async () => {
  const { api, ask, shown } = arrange();
  await ask(question({ object: valid }));
  await ask(question({ object: valid }));
  await ask(question({ object: run({ isolation: "Pod", affinity: {} }) }));
  api.before = () => {
    throw new StatusError(failure(500, "InternalError", "away"));
  };
  await ask(question({ object: inAbsentWorkspace }));
  expect(shown()).toEqual([
    ["CREATE", "Run", "admitted", 2],
    ["CREATE", "Run", "refused", 1],
    ["CREATE", "Run", "failed", 1],
  ]);
});

test("caller-supplied names are neither counted nor retained", async () => {
  const { ask, shown } = arrange();
  for (let i = 0; i < 50; i++) {
    await ask(question({ operation: `OP${i}`, kind: `Kind${i}`, group: "example.com", object: valid }));
    await ask(question({ operation: "CREATE", kind: `Kind${i}`, object: valid }));
    await ask(question({ operation: "CREATE", kind: "Run", group: `${i}.example.com`, object: valid }));
    await ask({ apiVersion: `v${i}`, kind: `Kind${i}` });
  }
  expect(shown()).toEqual([
    ["other", "other", "admitted", 50],
    ["CREATE", "other", "admitted", 100],
    ["other", "other", "failed", 50],
  ]);
});
