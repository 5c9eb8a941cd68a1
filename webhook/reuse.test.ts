import { expect, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { review } from "#test/support/admission.ts";
import type { Review } from "./check.ts";
import type { Lookups } from "./lookups.ts";
import { completeReuse } from "./reuse.ts";
import { childMeta, controller, lookups } from "./testing/objects.ts";

const workflowRef = { name: "sales" };
const workflow: Workflow = {
  metadata: { name: "sales", uid: "w" },
  spec: { inputs: { region: { default: "us" } }, jobs: { load: { "runs-on": "bash", steps: [{ run: "true" }] } } },
};
const inherited = { inputs: { region: "secret-region" }, scheduledTime: "2026-03-01T02:00:00Z" };
const earlier: WorkflowRun = {
  metadata: { name: "old", uid: "old-uid" },
  spec: { workflowRef, ...inherited },
  status: { phase: "Failed", jobs: {} },
};
const reuse = { name: "old" };

const all = ["create runs", "get workflowruns", "get archivedworkflowruns"];
const archived = { workflowRun: async () => undefined, archivedRun: async () => ({ workflowRun: earlier }) };

function depsWith(permissions: readonly string[], overrides: Partial<Lookups> = {}) {
  const access = (permission: string) =>
    permissions.includes(permission) ? ({ allowed: true } as const) : ({ allowed: false, why: "" } as const);
  const found = lookups({
    workflow: async () => workflow,
    workflowRun: async () => earlier,
    runtime: async () => undefined,
    mayStart: async (_user, _namespace, resource) => access(`create ${resource}`),
    mayGet: async (_user, _namespace, { plural }) => access(`get ${plural}`),
    ...overrides,
  });
  return { lookups: found, controller };
}

const requestFor = (spec: WorkflowRunSpec, metadata = {}): Review<WorkflowRun> => ({
  operation: "CREATE",
  kind: "WorkflowRun",
  namespace: "n",
  object: { metadata: { name: "new", uid: "new", ...metadata }, spec: { workflowRef, ...spec } },
  requester: { username: "ann", groups: [] },
});

test.each([
  ["in the cluster", ["create runs", "get workflowruns"], {}],
  ["in the archive", all, archived],
])("a run inherits from a run %s, and is then admitted", async (_, permissions, overrides) => {
  const deps = depsWith(permissions, overrides);
  const value = { workflowRef, reuse: { name: "old", uid: "old-uid" }, ...inherited };

  expect(await completeReuse(requestFor({ reuse }), deps)).toEqual([{ op: "replace", path: "/spec", value }]);
  expect(await review(requestFor(value), deps)).toMatchObject({ kind: "admitted" });
});

test.each([
  ["create runs", {}],
  ["get workflowruns", {}],
  ["get archivedworkflowruns", archived],
])("a user who cannot %s learns nothing about the run", async (lacking, overrides) => {
  const permissions = all.filter((permission) => permission !== lacking);
  const deps = depsWith(permissions, overrides);
  const withoutRun = depsWith(permissions, { ...archived, archivedRun: async () => undefined });
  const request = requestFor({ reuse });

  expect(await completeReuse(request, deps)).toEqual([]);
  const verdict = await review(request, deps);
  expect(verdict).toEqual({ kind: "forbidden", message: expect.stringContaining(`permission to ${lacking} in`) });
  expect(await review(request, withoutRun)).toEqual(verdict);
});

test.each(["mayGet", "mayStart", "archivedRun"])("a run is not admitted if %s fails", async (lookup) => {
  const deps = depsWith(all, { ...archived, [lookup]: () => Promise.reject(new Error("timeout")) });

  expect(await completeReuse(requestFor({ reuse }), deps)).toEqual([]);
  expect(await review(requestFor({ reuse, ...inherited }), deps)).toMatchObject({ kind: "undecided" });
});

const trial = { workflowRun: async () => ({ ...earlier, spec: { ...earlier.spec, trial: {} } }) };

test.each<[string, WorkflowRunSpec, Partial<Lookups>, string]>([
  ["lacks the inputs", { reuse, scheduledTime: inherited.scheduledTime }, {}, "has values for region"],
  ["lacks the scheduled time", { reuse, inputs: inherited.inputs }, {}, "the same spec.scheduledTime"],
  ["reuses a trial", { reuse, ...inherited }, trial, "is a trial"],
  ["names another UID", { reuse: { ...reuse, uid: "other" }, ...inherited }, archived, "no top-level WorkflowRun old"],
  ["keeps an unknown job", { reuse: { ...reuse, keep: ["lod"] }, ...inherited }, {}, "the workflow has no job"],
  ["selects jobs outside a trial", { onlyJobs: ["load"] }, {}, "must be a trial"],
])("a run that %s is invalid", async (_, spec, overrides, message) => {
  expect(await review(requestFor(spec), depsWith(all, overrides))).toMatchObject({
    kind: "invalid",
    errors: [{ message: expect.stringContaining(message) }],
  });
});

test("selecting jobs requires permission to create Runs", async () => {
  const request = requestFor({ onlyJobs: ["load"], trial: {} });
  const failing = depsWith(all, { mayStart: () => Promise.reject(new Error("timeout")) });

  expect(await review(request, depsWith(["create workflowruns"]))).toEqual({
    kind: "forbidden",
    message: expect.stringContaining("spec.onlyJobs requires permission to create runs in"),
  });
  expect(await review(request, failing)).toMatchObject({ kind: "undecided" });
  expect(await review(request, depsWith(["create runs"]))).toMatchObject({ kind: "admitted" });
  expect(await review(requestFor({ trial: {} }), depsWith([]))).toMatchObject({ kind: "admitted" });
});

test("an owner reference does not let a run skip the checks", async () => {
  const request = requestFor({ reuse, onlyJobs: ["load"] }, childMeta("new"));

  expect(await review(request, depsWith([]))).toMatchObject({
    errors: [{ path: "spec.reuse" }, { path: "spec.onlyJobs" }],
  });
});

test.each([{ reuse: "old" }, { reuse: { name: ".." } }, { reuse, inputs: [] }])("%j is not changed", async (spec) => {
  expect(await completeReuse(requestFor(spec as never), depsWith(all))).toEqual([]);
});
