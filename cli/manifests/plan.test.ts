import { expect, test } from "vitest";
import {
  joined,
  manifestsOf,
  problemsOf,
  run,
  runtime,
  workflow,
  workflowRun,
  workspace,
} from "../testing/manifests.ts";
import { nameOf } from "./manifest.ts";
import { planOf } from "./plan.ts";

const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n";
const claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: c}\n";
const action =
  "apiVersion: kruntimes.io/v1alpha1\nkind: Action\nmetadata: {name: act}\nspec: {steps: [{name: a, run: b}]}\n";

function plan(...documents: string[]) {
  const { definitions, executions } = planOf(manifestsOf(joined(...documents)));
  return {
    definitions: definitions.map(nameOf),
    executions: executions.map(({ kind, object }) => `${kind} ${object.metadata.name ?? object.metadata.generateName}`),
  };
}

test("a WorkflowAction cannot be run", async () => {
  const workflowAction =
    "apiVersion: kruntimes.io/v1alpha1\nkind: WorkflowAction\nmetadata: {name: a}\nspec: {workflowRef: {name: ci-1}, action: Stop}\n";
  expect(await problemsOf(() => planOf(manifestsOf(joined(runtime, workflow, workflowAction))))).toEqual([
    "f.yaml:18:1: a WorkflowAction cannot be run; it is a request to control an existing WorkflowRun. Create it with kubectl, or use a command such as `krt workflow stop` or `krt workflow resume`.",
  ]);
});

test("referenced objects are created first, and otherwise the file order is kept", () => {
  const other = run.replace("hello", "bye");
  expect(plan(workflowRun, run, other, workflow, action, workspace, runtime, claim, secret)).toEqual({
    definitions: [
      "Secret s",
      "PersistentVolumeClaim c",
      "Runtime bash",
      "PersistentWorkspace files",
      "Action act",
      "Workflow ci",
    ],
    executions: ["Run hello", "Run bye", "WorkflowRun ci-1"],
  });
});

test("every Workflow is executed once if the files request no other execution", () => {
  const other = workflow.replace("name: ci", "name: nightly, namespace: default");
  const { executions } = planOf(manifestsOf(joined(runtime, workflow, other)));
  expect(executions.map(({ object }) => object)).toEqual([
    { metadata: { generateName: "ci-", namespace: "default" }, spec: { workflowRef: { name: "ci" } } },
    { metadata: { generateName: "nightly-", namespace: "default" }, spec: { workflowRef: { name: "nightly" } } },
  ]);
});

const header = "apiVersion: kruntimes.io/v1alpha1\nkind: Workflow\n";
const deploy = workflow.replace("name: ci", "name: deploy");
const ship = `${header}metadata: {name: ship}\nspec: {jobs: {ship: {uses: deploy, with: {env: staging}}}}\n`;

test("a called Workflow is not executed separately, unless it is selected", () => {
  const manifests = manifestsOf(joined(runtime, deploy, ship));
  const started = (requested?: string[]) =>
    planOf(manifests, requested).executions.map(({ object }) => object.metadata.generateName);
  expect(started()).toEqual(["ship-"]);
  expect(started(["deploy"])).toEqual(["deploy-"]);
  expect(() => started(["deplo"])).toThrow('Workflow "deplo" not found in the files');
});

test("a Workflow with the same name in another namespace is not used", () => {
  const other = deploy.replace("name: deploy", "name: deploy, namespace: other");
  const otherRuntime = runtime.replace("name: bash", "name: bash, namespace: other");
  expect(plan(runtime, otherRuntime, deploy, other, ship).executions).toEqual([
    "WorkflowRun deploy-",
    "WorkflowRun ship-",
  ]);
});

test("if the files contain a Run and a Workflow, only the Run is executed", () => {
  expect(plan(runtime, workflow, run).executions).toEqual(["Run hello"]);
});

const nothingToRunCases: Record<string, { documents: string[]; want: string }> = {
  "only definitions": {
    documents: [runtime, secret],
    want: "there is nothing to run: the files contain only Runtime bash, Secret s",
  },
  "no document at all": { documents: [], want: "there is nothing to run: the files are empty" },
};

test.each(Object.entries(nothingToRunCases))("nothing to run: %s", (_, { documents, want }) => {
  expect(() => plan(...documents)).toThrow(want);
});

test("unresolved references are rejected before anything starts", async () => {
  expect(await problemsOf(() => plan(workflow))).toEqual([
    "f.yaml:7:7: Runtime bash is not defined in the files. The files define no Runtimes. Include the file that defines bash.",
  ]);
});
