import { expect, test } from "vitest";
import { parse } from "yaml";
import { review } from "#test/support/admission.ts";
import { controller, lookups } from "./testing/objects.ts";

const jobs = "jobs: {a: {runs-on: b, steps: [{run: x}]}}";

const trialOf = (workflow: string, actions = "") => ({
  metadata: { name: "r", uid: "uid" },
  spec: parse(`{workflowRef: {name: draft}, trial: {workflows: {draft: {${workflow}}}, actions: {${actions}}}}`),
});

const request = { kind: "WorkflowRun", namespace: "n", requester: { username: "ada" } } as const;
const deps = { controller, lookups: lookups({ mayStart: async () => ({ allowed: false, why: "" }) }) };
const create = (workflow: string, actions?: string) =>
  review({ ...request, operation: "CREATE", object: trialOf(workflow, actions) }, deps);

test("a trial needs no stored object, and can have empty keys like a stored Workflow", async () => {
  const verdict = await create("env: , jobs: {a: {runs-on: b, steps: [{uses: lint}]}}", "lint: {steps: [{run: x}]}");
  expect(verdict.kind).toBe("admitted");
});

test.each([
  ["", ""],
  [`${jobs}, tiemout: 1s`, ".tiemout"],
  [`${jobs}, timeout: []`, ".timeout"],
  [`${jobs}, permissions: {}`, ".permissions"],
  [`${jobs}, source: {path: .}`, ".source.path"],
  [`${jobs}, on: {schedule: [{cron: never}]}`, ".on.schedule[0].cron"],
  ["jobs: {a: {runs-on: b, uses: c, steps: [{run: x}]}}", ".jobs.a"],
  ["jobs: {a: {runs-on: b, steps: [{run: x, suspend: {}}]}}", ".jobs.a.steps[0]"],
  ["jobs: {a: {runs-on: b, batch: {run: x}}}", ".jobs.a.batch"],
  ["jobs: {a: {runs-on: b, steps: [{suspend: {approvers: }}]}}", ".jobs.a.steps[0].suspend.approvers"],
])("a trial of {%s} is rejected", async (workflow, path) => {
  expect(await create(workflow)).toHaveProperty("errors.0.path", `spec.trial.workflows.draft${path}`);
});

test.each([
  ["lint: {steps: [{run: x}]}", ""],
  ["lint: {steps: [{suspend: {}}]}", ".steps[0].suspend"],
  ["lint: ", ""],
])("an unused or invalid Action is rejected: %s", async (action, path) => {
  expect(await create(jobs, action)).toHaveProperty("errors.0.path", `spec.trial.actions.lint${path}`);
});

test("a source requires permission to create Runs", async () => {
  const location = "{filesystem: {path: runs/source_0/artifacts/content}}";
  const artifact = `{name: s, driver: Filesystem, type: Directory, location: ${location}, sizeBytes: 1, digest: "sha256:${"0".repeat(64)}"}`;
  expect((await create(`${jobs}, source: {artifact: ${artifact}}`)).kind).toBe("forbidden");
});

test("the definitions of a trial cannot be changed", async () => {
  const change = { oldObject: trialOf(jobs), object: trialOf(`${jobs}, timeout: 1s`) };
  expect(await review({ ...request, operation: "UPDATE", ...change }, deps)).toHaveProperty(
    "errors.0.path",
    "spec.trial",
  );
});

test("a value that does not match its pattern gets advice instead of the pattern", async () => {
  const step = "{run: make, artifacts: [{from: jobs.a.artifacts.built, path: .}]}";

  const verdict = await create(`jobs: {b: {runs-on: bash, steps: [${step}]}}`);

  expect(JSON.stringify(verdict)).toContain("Use a relative path such as");
});
