/**
 * Combines the features of jobs that the reference interpreter does not have: GitHub workflows, services, the results of
 * a Batch, artifact inputs, inline jobs and adopted calls. The job `build` has succeeded, and `use` has failed in its
 * second step.
 */
import { expect } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { jobWorkspaceName } from "#api/names.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { timestamp } from "#util/time.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import type { ActionTarget } from "#workflows/actions/request.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { artifact } from "../samples/samples.ts";

const now = Date.UTC(2030, 0, 1);

const dimensions = {
  kind: ["github", "plain", "batch", "inline", "adopted call"],
  /** Which of the artifacts of `build` the job `use` may download. */
  download: ["nothing", "dist", "other", "anything"],
  /** What prevents a Retry from the failed step. */
  obstacle: ["none", "services", "later step"],
  artifact: ["available", "expired", "without its Run"],
} as const;

export type Features = { readonly [Key in keyof typeof dimensions]: (typeof dimensions)[Key][number] };

/** Every combination in which the job has at most one obstacle or lost artifact. */
export const featureCases: readonly Features[] = dimensions.kind
  .flatMap((kind) => dimensions.download.map((download) => ({ kind, download })))
  .flatMap((features) => [
    ...dimensions.obstacle.map((obstacle) => ({ ...features, obstacle, artifact: "available" as const })),
    ...dimensions.artifact.slice(1).map((artifact) => ({ ...features, obstacle: "none" as const, artifact })),
  ]);

const requests = ["Retry", "other inputs", "failed step", "ignore cleanup", "Skip"] as const;
type Request = (typeof requests)[number];

/** Returns the reason of the rejection, or the jobs that the action changes, by docs/concepts/workflow-actions.md. */
function expectedResult({ kind, download, obstacle, artifact }: Features, request: Request): string | string[] {
  if (request === "Skip") return ["use"];
  // Any step of a GitHub job can read the inputs. Otherwise, the job `build` uses them.
  if (request === "other inputs") return kind === "inline" ? "InvalidInputs" : ["build", "use"];

  // The action cannot search an adopted call, but the status keeps the artifacts that the call has returned.
  const isAdopted = kind === "adopted call";
  if (isAdopted && ["other", "anything"].includes(download)) return "ArtifactMissing";

  // Only the key `artifacts` names a producer, and the results of a Batch from 0.4.0 do not expire.
  if (download === "dist" && kind !== "github" && !isAdopted && artifact === "without its Run")
    return "ArtifactMissing";

  // Only the first step downloads, and a Retry from the failed step keeps that step.
  const isDownloaded = request === "Retry" && ["dist", "anything"].includes(download);
  if (isDownloaded && kind !== "batch" && artifact === "expired") return "ArtifactExpired";

  const isIgnored = obstacle === "later step" && request === "ignore cleanup" && kind !== "github";
  return request === "Retry" || obstacle === "none" || isIgnored ? ["use"] : "CannotContinueJob";
}

export function checkFeatures(features: Features): void {
  const target = targetOf(features);
  const before = restoreWorkflowRun(target.run.status);

  for (const request of requests) {
    const spec = { workflowRef: { name: "ci" }, ...specOf(features, request) };
    const { snapshot, results } = applyActions(before, [{ metadata: { name: "act", uid: "act" }, spec }], target);
    const { jobs = {}, displayName, trigger } = snapshot.context.status;
    const changed = Object.keys(jobs).filter((id) => jobs[id] !== before.context.status.jobs?.[id]);
    const where = `${request} with ${JSON.stringify(features)}: ${results[0]?.message}`;
    expect(results[0]?.reason ?? changed, where).toEqual(expectedResult(features, request));

    const hasNewInputs = request === "other inputs" && features.kind !== "inline";
    expect([displayName, trigger !== before.context.status.trigger], where).toEqual([
      hasNewInputs ? "Deploy blue" : undefined,
      hasNewInputs && features.kind === "github",
    ]);
    // A GitHub workflow cannot reuse results.
    const advice = features.kind === "github" ? "start a new run" : "--reuse ci";
    if (changed.length > 0) expect(results[0]?.message, where).toContain(advice);
    if (request === "Skip") expect(jobs.use?.message, where).toBe("skipped by WorkflowAction act");
  }
}

function specOf({ kind }: Features, request: Request): Omit<WorkflowActionSpec, "workflowRef"> {
  if (request === "Skip")
    return { action: "Skip", skip: { nodeFieldSelector: "job=use", outputParameters: { value: "1" } } };

  const retry = {
    "other inputs": { inputs: { text: "blue", ...(kind === "plain" && { file: artifact("file", "upload") }) } },
    "failed step": { fromFailedStep: true },
    "ignore cleanup": { fromFailedStep: true, ignoreCleanup: true },
  };
  return { action: "Retry", ...(request !== "Retry" && { retry: retry[request] }) };
}

const runName = "Deploy ${{ inputs.text }}";
const services = { db: { image: "postgres" } };
const downloadAction = "actions/download-artifact@v4";

function githubWorkflow({ download, obstacle }: Features): WorkflowSpec {
  const script = (id: string): StepSpec => ({ id, github: { step: { run: "true" } } });
  const first = {
    nothing: { step: { run: "true" } },
    dist: { step: { uses: downloadAction, with: { name: "dist" } }, downloads: true },
    other: { step: { uses: downloadAction, with: { name: "other" } }, downloads: true },
    anything: { step: { uses: "example/fetch@v1", with: { name: "other" } }, downloads: true },
  }[download];
  const github = { outputs: { value: "1" }, ...(obstacle === "services" && { services }) };
  const steps = [{ id: "one", github: first }, script("two"), script("three")];
  return {
    github: { workflow: { "run-name": runName } },
    inputs: { text: { default: "red" } },
    jobs: {
      build: { "runs-on": "bash", github: {}, steps: [script("one")] },
      use: { "runs-on": "bash", needs: "build", github, steps },
    },
  };
}

const calledWorkflow: WorkflowSpec = {
  inputs: { text: { default: "red" } },
  outputs: { dist: { from: "jobs.pack.artifacts.dist" } },
  jobs: { pack: { "runs-on": "bash", steps: [{ run: "true" }] } },
};
const adoptedCall = { workflowRunName: "earlier-build", origin: { name: "earlier", uid: "earlier" } };

function plainWorkflow({ kind, download, obstacle }: Features): WorkflowSpec {
  const first = {
    nothing: { uses: "actions/upload-artifact@v4", with: { path: "dist" } },
    dist: {
      run: "true",
      artifacts: [{ from: `jobs.build.artifacts.${kind === "batch" ? "results.jsonl" : "dist"}`, path: "in" }],
    },
    other: { uses: downloadAction, with: { name: "other" } },
    anything: { uses: downloadAction },
  }[download];
  const steps = [{ id: "one", ...first }, ...["two", "three"].map((id) => ({ id, run: "true" }))];
  const use = {
    "runs-on": "bash",
    needs: "build",
    outputs: { value: "1" },
    steps,
    ...(obstacle === "services" && { services }),
  };

  const builds: Record<string, JobSpec> = {
    plain: { steps: [{ run: "true", artifacts: [{ from: "inputs.file", path: "in" }] }] },
    batch: { batch: { run: "true", items: "${{ inputs.text }}", artifacts: true } },
    inline: { steps: [{ run: "true" }] },
  };
  const call = { uses: "called", with: { text: "${{ inputs.text }}" } };
  const jobs = { build: kind === "adopted call" ? call : { "runs-on": "bash", ...builds[kind] }, use };
  const inputs = { text: { default: "red" }, file: { type: "artifact" } } as const;
  return kind === "inline" ? { jobs } : { "run-name": runName, inputs, jobs };
}

function stepStatuses({ kind, obstacle }: Features): StepStatus[] {
  const setup = kind === "github" ? ["set-up-job"] : obstacle === "services" ? ["service-db"] : [];
  return [
    ...[...setup, "one"].map((name) => ({ name, phase: "Succeeded" }) as const),
    { name: "two", phase: "Failed" },
    { name: "three", phase: obstacle === "later step" ? "Succeeded" : "Skipped" },
  ];
}

function targetOf(features: Features): ActionTarget {
  const { kind } = features;
  const workflow = kind === "github" ? githubWorkflow(features) : plainWorkflow(features);
  const templates = { workflow: () => calledWorkflow, action: () => undefined };
  const compiled = compileWorkflow(workflow, { path: "spec", templates });
  const plan = compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));

  const name = kind === "batch" ? "results.jsonl" : "dist";
  const key = `runs/${kind === "batch" ? "batch-" : ""}holder/artifacts/${name}`;
  const ref = {
    ...artifact(name, ""),
    driver: "S3",
    location: { s3: { bucket: "artifacts", key } },
    ...(features.artifact === "expired" && { retentionSeconds: 1 }),
  } as const;
  const run: WorkflowRun = {
    metadata: { name: "ci", uid: "u" },
    spec: kind === "inline" ? { jobs: workflow.jobs } : { workflowRef: { name: "ci" } },
    status: {
      phase: "Failed",
      completionTime: timestamp(now - 1000),
      ...(kind === "github" && { trigger: { event: "earlier" } }),
      jobs: {
        build: { phase: "Succeeded", artifacts: { [name]: ref }, ...(kind === "adopted call" && adoptedCall) },
        use: { phase: "Failed", steps: stepStatuses(features) },
      },
    },
  };

  const workspace = {
    metadata: {
      name: jobWorkspaceName({ workflowRun: "ci", workflowRunUID: "u", job: "use", jobAttempt: 1 }),
      uid: "w",
    },
    spec: { runtime: "bash", mode: "RuntimePodLocal" },
    status: { phase: "Bound" },
  } as const;
  const batch = { metadata: { name: "batch", uid: "holder" }, spec: { runtime: "bash" } };
  const holder = kind === "batch" ? { batches: [batch] } : { runUids: ["holder"] };
  return {
    run,
    plan,
    changedTemplates: ["Action setup"],
    jobWorkspaces: [workspace],
    ...(features.artifact !== "without its Run" && holder),
    now,
  };
}
