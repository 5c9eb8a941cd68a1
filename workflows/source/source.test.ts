import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runPaths } from "#api/validation/run.ts";
import { formatErrors } from "../compile/field-error.ts";
import { compileWorkflow, workflowErrors } from "../compile/workflow.ts";
import { storedSources, withPlaceholderSource } from "./source.ts";

const artifact: ArtifactRef = {
  name: "source",
  driver: "Filesystem",
  type: "Directory",
  location: { filesystem: { path: "runs/source_1/artifacts/content" } },
  sizeBytes: 1,
  digest: `sha256:${"1".repeat(64)}`,
};
const job: JobSpec = { "runs-on": "bash", steps: [{ run: "true" }] };
const checkout = (inputs = {}): JobSpec => ({ ...job, steps: [{ uses: "actions/checkout@v4", with: inputs }] });
const withJob = (a: JobSpec): WorkflowSpec => ({ source: { artifact }, jobs: { a } });

test.each<[string, WorkflowSpec, RegExp]>([
  ["a local folder", { source: { path: "." }, jobs: { job } }, /source\.path.*krt workflow deploy.*source\.git/],
  ["an empty source", { source: {}, jobs: { job } }, /does not specify any files/],
  ["two origins", { source: { path: ".", artifact }, jobs: { job } }, /both path and artifact/],
  ["a single file", { source: { artifact: { ...artifact, type: "File" } }, jobs: { job } }, /not a directory/],
  ["a wrong driver", { source: { artifact: { ...artifact, driver: "S3" } }, jobs: { job } }, /must match driver/],
  ["files without a source", { jobs: { a: { ...job, source: "files" } } }, /jobs\.a\.source.*has no source/],
  ["the source of a call", withJob({ uses: "other", source: "none" }), /only the source that it declares/],
  ["a checkout over the source", withJob(checkout()), /steps\[0\]\.uses.*would overwrite the files/],
])("the compiler rejects %s", (_, spec, message) => {
  expect(formatErrors(workflowErrors(spec))).toMatch(message);
});

test.each<[string, WorkflowSpec]>([
  ["a checkout into a subdirectory", withJob(checkout({ path: "other" }))],
  ["a checkout in a job without the source", withJob({ ...checkout(), source: "none" })],
  ["a folder that is about to be uploaded", withPlaceholderSource({ source: { path: "." }, jobs: { job } })],
])("the compiler accepts %s", (_, spec) => {
  expect(workflowErrors(spec)).toEqual([]);
});

test("the sources of a run include each indirectly called Workflow once", () => {
  const called: Record<string, WorkflowSpec> = {
    middle: { jobs: { a: { uses: "inner" }, b: { uses: "inner" } } },
    inner: withJob(job),
  };
  const templates = { workflow: (name: string) => called[name], action: () => undefined };
  const compiled = compileWorkflow(withJob({ uses: "middle" }), { path: "spec", templates });
  expect(compiled.ok && storedSources("outer", compiled.plan)).toEqual([
    { workflow: "outer", artifact },
    { workflow: "inner", artifact },
  ]);
});

const initial = { ref: artifact, path: ".", initial: true };

test.each([
  { artifactInputs: [initial, { ref: artifact, path: "data" }], fields: [] },
  { artifactInputs: [{ ref: artifact, path: "." }], fields: ["spec.artifactInputs[0].path"] },
  { artifactInputs: [{ ...initial, path: "data" }], fields: ["spec.artifactInputs[0].initial"] },
  { artifactInputs: [{ ref: artifact, path: "data" }, initial], fields: ["spec.artifactInputs[1].initial"] },
])("only a first, initial input can fill the working directory (errors: $fields)", ({ artifactInputs, fields }) => {
  const run = { spec: { runtime: "bash", artifactInputs } } as Run;
  expect(runPaths(run).map(({ path }) => path)).toEqual(fields);
});
