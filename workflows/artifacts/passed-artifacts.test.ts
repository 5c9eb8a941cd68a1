import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { formatErrors } from "../compile/field-error.ts";
import { compileWorkflow } from "../compile/workflow.ts";
import { convertInput } from "../inputs/inputs.ts";
import { resolveArtifactOutputs } from "./passed-artifacts.ts";

const ref: ArtifactRef = {
  name: "a.txt",
  type: "File",
  driver: "Filesystem",
  location: { filesystem: { path: "runs/1/artifacts/a.txt" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
};
const make = { "runs-on": "bash", steps: [{ run: "true" }] };
const called: WorkflowSpec = {
  inputs: { data: { type: "artifact", required: true }, text: {} },
  outputs: { result: { from: "jobs.make.artifacts.a.txt" } },
  jobs: { make },
};
const data = { from: "inputs.data" };
const calling = (provided: Record<string, unknown>) => ({ jobs: { make, call: { uses: "called", with: provided } } });
const templates = { action: () => undefined, workflow: () => called };
const compile = (change: Partial<WorkflowSpec>) =>
  compileWorkflow({ ...called, ...change }, { path: "spec", templates });

test.each<[string, Partial<WorkflowSpec>]>([
  ['input "data" is an artifact', calling({ data: "inputs.data" })],
  ['input "text" has the type string', calling({ data, text: data })],
  ['has no input "other"', calling({ data, other: data })],
  ['requires input "data"', calling({})],
  ['there is no artifact input "text"', calling({ data: { from: "inputs.text" } })],
  ['does not list job "make" in needs', calling({ data: { from: "jobs.make.artifacts.a" } })],
  ['returns no artifact "other"', { ...calling({ data }), outputs: { a: { from: "jobs.call.artifacts.other" } } }],
  ["does not name one artifact", { outputs: { a: { from: "jobs.make.artifacts" } } }],
  ["exactly one of value and from", { outputs: { a: {} } }],
  ["contains a slash", { outputs: { "a/b": { from: "jobs.make.artifacts.a" } } }],
  ["cannot return its input", { outputs: { data } }],
  // A reference in a Workflow would avoid the permission check of a run.
  ["Use {from:", calling({ data: ref })],
  ["cannot have a default", { inputs: { data: { type: "artifact", default: ref } } }],
  ["a schedule cannot pass an artifact", { on: { schedule: [{ cron: "0 0 * * *", inputs: { data: ref } }] } }],
])("a Workflow is rejected with: %s", (message, change) => {
  const compiled = compile(change);
  expect(compiled.ok ? "" : formatErrors(compiled.errors)).toContain(message);
});

test.each([
  ["is not an artifact reference", JSON.stringify(ref)],
  ["digest", { ...ref, digest: "1" }],
  ["location must match driver", { ...ref, driver: "S3" }],
])("an artifact input is rejected with: %s", (message, value) => {
  expect(convertInput(value, { type: "artifact", required: true })).toMatchObject({
    message: expect.stringContaining(message),
  });
});

const returned = { artifacts: { result: { ...ref, name: "result" } } };

test.each<[string, JobStatus, object]>([
  ["has the name of the output", { phase: "Succeeded", artifacts: { "a.txt": ref } }, returned],
  ["can come from a failed job", { phase: "Failed", artifacts: { "a.txt": ref } }, returned],
  ["is omitted if its job was skipped", { phase: "Skipped" }, {}],
  [
    "is required of a successful job",
    { phase: "Succeeded" },
    { failure: expect.objectContaining({ reason: "ArtifactMissing" }) },
  ],
])("an artifact output %s", (_, status, want) => {
  const compiled = compile({});
  expect(compiled.ok && resolveArtifactOutputs(compiled.plan.artifactOutputs, { make: status }, {})).toEqual(want);
});
