import { expect, test } from "vitest";
import { parse } from "yaml";
import { CliError, errorLines } from "../errors.ts";
import { planOf } from "../manifests/plan.ts";
import { joined, manifestsOf, runtime, workflow } from "../testing/manifests.ts";
import { typedInputs, withInputs } from "./set-inputs.ts";

const release = {
  metadata: { uid: "uid", name: "release" },
  spec: parse(
    "{inputs: {version: {required: true}, count: {type: number}, dry: {type: boolean, default: false}, level: {type: choice, options: [low, high]}}, jobs: {}}",
  ),
};

const messageOf = (work: () => unknown): unknown => {
  try {
    return work();
  } catch (error) {
    return error instanceof CliError ? errorLines(error) : error;
  }
};

test("--set values are converted to the declared types, and defaults are left to the cluster", () => {
  expect(typedInputs(release, { version: "1.20", count: "3", dry: "true", level: "high" })).toEqual({
    version: "1.20",
    count: 3,
    dry: true,
    level: "high",
  });
  expect(typedInputs(release, { version: "1" })).toEqual({ version: "1" });
});

test("a number is not rounded", () => {
  const message = messageOf(() => typedInputs(release, { version: "1", count: "1234567890123456789" }));
  expect(String(message)).toContain("count: 1234567890123456789 would be rounded to 1234567890123456800");
});

test("all invalid inputs are reported together", () => {
  expect(messageOf(() => typedInputs(release, { versoin: "1", count: "many", level: "middle" }))).toEqual([
    "krt: invalid inputs for Workflow release",
    '     versoin: Workflow release has no input "versoin". Available inputs: version, count, dry and level.',
    '     version: Workflow release requires input "version". Give it a value.',
    '     count: "many" is not a number. Use a number, for example 3 or 1.5.',
    '     level: "middle" is not one of the options. Choose one of low and high.',
    "     Did you mean version?",
  ]);
});

const declared = workflow.replace("spec:", "spec:\n  inputs: {count: {type: number}, who: {}}");
const inFile = `apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
metadata: { uid: "uid",name: ci-1}
spec: {workflowRef: {name: ci}, inputs: {count: 1, who: x}}
`;

test("--set applies to a Workflow in a file, and is merged with a WorkflowRun's inputs", () => {
  const inputsOf = (...documents: string[]) =>
    withInputs(planOf(manifestsOf(joined(runtime, declared, ...documents))), { count: "2" }).executions.map(
      ({ object }) => (object.spec as { inputs?: unknown }).inputs,
    );
  expect(inputsOf()).toEqual([{ count: 2 }]);
  expect(inputsOf(inFile)).toEqual([{ count: 2, who: "x" }]);
});

test("--set is rejected if the files run no Workflow", () => {
  const inline = `apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
metadata: { uid: "uid",name: one}
spec: {jobs: {a: {runs-on: bash, steps: [{name: s, run: x}]}}}
`;
  expect(messageOf(() => withInputs(planOf(manifestsOf(joined(runtime, inline))), { count: "2" }))).toEqual([
    "krt: --set applies only to Workflows, but the files do not run a Workflow",
    "     Include the file that defines the Workflow, or set the values in the manifest.",
  ]);
});
