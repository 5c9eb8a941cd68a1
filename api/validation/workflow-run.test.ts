import { expect, test } from "vitest";
import type { WorkflowRun, WorkflowRunSpec } from "../kinds/workflow-run.ts";
import { validateCreate, validateUpdate } from "./index.ts";

const step = (name: string, run = "true") => ({ name, run });
const run = (spec: Partial<WorkflowRunSpec> = {}, name = "ci"): WorkflowRun => ({
  metadata: { uid: "uid", name },
  spec: { jobs: { build: { "runs-on": "bash", steps: [step("a"), step("b")] } }, ...spec },
});

test("jobs are immutable, including the order of their steps", () => {
  expect(validateUpdate("WorkflowRun", run(), run({ ttlSecondsAfterFinished: 5 }))).toEqual([]);
  const swapped = run({ jobs: { build: { "runs-on": "bash", steps: [step("b"), step("a")] } } });
  const renamed = run({ jobs: { test: { "runs-on": "bash", steps: [step("a"), step("b")] } } });
  const edited = run({ jobs: { build: { "runs-on": "bash", steps: [step("a"), step("b", "false")] } } });
  for (const changed of [swapped, renamed, edited]) {
    expect(validateUpdate("WorkflowRun", run(), changed)).toEqual([
      {
        path: "spec.jobs",
        message: "jobs cannot be changed",
        advice: "Create a new WorkflowRun instead.",
        type: "FieldValueForbidden",
      },
    ]);
  }
});

test("inputs are immutable, even if their number stays the same", () => {
  const withInputs = (inputs: Record<string, unknown>): WorkflowRun => ({
    metadata: { uid: "uid", name: "ci" },
    spec: { workflowRef: { name: "w" }, inputs },
  });
  const errors = validateUpdate("WorkflowRun", withInputs({ a: 1 }), withInputs({ b: 1 }));
  expect(errors.map((error) => error.path)).toContain("spec.inputs");
});

test("the event of a run is immutable", () => {
  const withContext = (context: Record<string, unknown>) => run({ github: { context } });
  const errors = validateUpdate("WorkflowRun", withContext({ sha: "a" }), withContext({ ref: "a" }));
  expect(errors.map((error) => error.path)).toEqual(["spec.github"]);
});

test("the name must be a valid label", () => {
  expect(validateCreate("WorkflowRun", run({}, "a".repeat(63)))).toEqual([]);
  expect(validateCreate("WorkflowRun", run({}, "a".repeat(64))).map((error) => error.path)).toEqual(["metadata.name"]);
  expect(validateCreate("WorkflowRun", { ...run(), metadata: { uid: "uid", name: "", generateName: "ci-" } })).toEqual(
    [],
  );
});

test("the timeout must be a valid duration", () => {
  expect(validateCreate("WorkflowRun", run({ timeout: "2h" }))).toEqual([]);
  expect(validateCreate("WorkflowRun", run({ timeout: "0s" })).map((error) => error.path)).toEqual(["spec.timeout"]);
});

test("simple templates and workspaces are accepted", () => {
  const steps = [step("a")];
  const of = (spec: object) => ({ metadata: { uid: "uid", name: "a" }, spec });
  expect(validateCreate("Workflow", of({ jobs: { a: { "runs-on": "bash", steps } } }))).toEqual([]);
  expect(validateCreate("Action", of({ steps }))).toEqual([]);
  expect(validateCreate("PersistentWorkspace", of({ runtime: "bash" }))).toEqual([]);
  expect(validateUpdate("PersistentWorkspace", of({ runtime: "bash" }), of({ runtime: "bash", ttl: 1 }))).toEqual([]);
});

test("the parameters of a Retry are immutable", () => {
  const retry = (nodeFieldSelector: string) => ({
    metadata: { uid: "uid", name: "r" },
    spec: { workflowRef: { name: "ci" }, action: "Retry", retry: { nodeFieldSelector } },
  });
  const errors = validateUpdate("WorkflowAction", retry("job=a"), retry("job=b"));
  expect(errors.map((error) => error.path)).toEqual(["spec.retry"]);
});
