import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { timestamp } from "#util/time.ts";
import { previewRetry, previewSkip } from "#workflows/actions/preview-retry.ts";

const now = Date.UTC(2030, 0, 1);

/** The run ended a minute ago. */
const artifact = (name: string, retentionSeconds: number): ArtifactRef => ({
  name,
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: `runs/step/artifacts/${name}` } },
  sizeBytes: 1,
  digest: "",
  retentionSeconds,
});
const produced: JobStatus = { phase: "Succeeded", artifacts: { old: artifact("old", 60), new: artifact("new", 61) } };
const failed: JobStatus = { phase: "Failed" };

const job = (needs: string[] = [], step: StepSpec = { run: "true" }): JobSpec => ({
  "runs-on": "bash",
  needs,
  steps: [step],
});
const downloading = (...sources: string[]): StepSpec => ({
  run: "true",
  artifacts: sources.map((from, index) => ({ from, path: `in${index}` })),
});

function target(jobs: Record<string, JobSpec>, statuses: Record<string, JobStatus>) {
  const run: WorkflowRun = {
    metadata: { name: "ci", namespace: "team", uid: "u" },
    spec: { jobs },
    status: { phase: "Failed", completionTime: timestamp(now - 60_000), jobs: statuses },
  };
  return { run, revision: undefined, runUids: ["step"] };
}

const action = (inputs: Record<string, string>): StepSpec => ({ uses: "actions/download-artifact@v4", with: inputs });
const matching = (pattern: string): StepSpec => ({
  run: "true",
  artifacts: [{ from: "jobs.build.artifacts", pattern, path: "in" }],
});

test.each<[string, StepSpec, string | undefined]>([
  ["an expired artifact by name", downloading("jobs.build.artifacts.old"), "ArtifactExpired"],
  ["another artifact by name", downloading("jobs.build.artifacts.new"), undefined],
  ["an expired artifact by pattern", matching("o*"), "ArtifactExpired"],
  ["another artifact by pattern", matching("n*"), undefined],
  ["an expired artifact with the action", action({ name: "old" }), "ArtifactExpired"],
  ["another artifact with the action", action({ name: "new" }), undefined],
  ["all artifacts with the action", action({}), "ArtifactExpired"],
  ["a computed name with the action", action({ name: "${{ run.name }}" }), "ArtifactExpired"],
  ["nothing", { run: "true" }, undefined],
])("a Retry of a job that downloads %s", (_, step, reason) => {
  const run = target({ build: job(), deploy: job(["build"], step) }, { build: produced, deploy: failed });
  expect(previewRetry(run, {}, now).reason).toBe(reason);
});

test("a Retry is rejected if a job could silently miss the artifacts of an adopted call", () => {
  const origin = { name: "earlier", uid: "earlier" };
  const call: JobStatus = { phase: "Succeeded", workflowRunName: "earlier-build", origin };
  const preview = (deploy: JobStatus, step: StepSpec, retry = {}) => {
    const jobs = { build: job(), test: job(), deploy: job(["build", "test"], step) };
    return previewRetry(target(jobs, { build: call, test: failed, deploy }), retry, now);
  };

  expect(preview(failed, action({}))).toMatchObject({
    reason: "ArtifactMissing",
    message:
      'job "deploy" can download the artifacts of the Workflow that job "build" calls, but that call was adopted from an earlier run; retry job "build" too',
  });
  const everyJob = { restartSuccessful: true, nodeFieldSelector: "type=Job" };
  expect(preview(failed, action({}), everyJob).reason).toBeUndefined();
  expect(preview(failed, { run: "true" }).reason).toBeUndefined();
  expect(preview({ phase: "Skipped", reason: "LeftOut" }, action({})).reason).toBeUndefined();
});

const old = downloading("jobs.build.artifacts.old");
const plain: StepSpec = { run: "true" };

test.each<[string, StepSpec, StepSpec, Partial<JobSpec>, string | undefined]>([
  ["a kept step", old, plain, {}, undefined],
  ["the action in a kept step", action({ name: "old" }), plain, {}, undefined],
  ["the failed step", plain, old, {}, "ArtifactExpired"],
  ["a kept step that the job's retry can repeat", old, plain, { retry: { attempts: 2 } }, "ArtifactExpired"],
])("a Retry from the failed step, with an expired artifact for %s", (_, first, second, more, reason) => {
  const steps = [
    { ...first, id: "first" },
    { ...second, id: "second" },
  ];
  const deploy: JobStatus = {
    phase: "Failed",
    savedFiles: "archive",
    steps: [
      { name: "first", phase: "Succeeded", runName: "first" },
      { name: "second", phase: "Failed", runName: "second" },
    ],
  };
  const run = target({ build: job(), deploy: { ...job(["build"]), steps, ...more } }, { build: produced, deploy });
  expect(previewRetry(run, { fromFailedStep: true }, now).reason).toBe(reason);
});

test("a Skip is rejected if a dependent job needs an expired artifact", () => {
  const jobs = { build: job(), test: job(), deploy: job(["build", "test"], downloading("jobs.build.artifacts.old")) };
  const run = target(jobs, {
    build: produced,
    test: failed,
    deploy: { phase: "Skipped", reason: "NeedsNotSucceeded" },
  });
  expect(previewSkip(run, { nodeFieldSelector: "job=test" }, now)).toMatchObject({
    reason: "ArtifactExpired",
    message:
      'job "deploy" needs artifact "old" from job "build", but the artifact has expired; to produce it again, run: krt workflow retry ci -n team --job build',
  });
});

test.each<[string, Record<string, JobSpec>, string, string]>([
  [
    "the first job of a chain",
    {
      one: job(),
      two: job(["one"], downloading("jobs.one.artifacts.old")),
      deploy: job(["two"], downloading("jobs.two.artifacts.old")),
    },
    "--job one",
    "job=one",
  ],
  [
    "all independent producers",
    {
      one: job(),
      two: job(),
      unrelated: job(),
      deploy: job(["one", "two"], downloading("jobs.one.artifacts.old", "jobs.two.artifacts.old")),
    },
    "--restart-successful --node-field-selector 'job!=unrelated,job!=deploy'",
    "job!=unrelated,job!=deploy",
  ],
])("the printed command repeats %s, and is accepted", (_, jobs, flags, nodeFieldSelector) => {
  const run = target(jobs, { ...Object.fromEntries(Object.keys(jobs).map((id) => [id, produced])), deploy: failed });
  expect(previewRetry(run, {}, now).message).toContain(`krt workflow retry ci -n team ${flags}`);
  const retry: WorkflowActionSpec["retry"] = { restartSuccessful: true, nodeFieldSelector };
  expect(previewRetry(run, retry, now).outcome).toBe("Succeeded");
});
