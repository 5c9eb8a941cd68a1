/** The workflows that both engines run, and their translation for Argo Workflows. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { KubeObject } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";

interface Step {
  readonly name: string;
  readonly run: string;
  readonly artifacts?: { readonly from: string; readonly path: string }[];
}

interface Job {
  readonly "runs-on": string;
  readonly needs?: string[];
  readonly steps: Step[];
}

export type Jobs = Readonly<Record<string, Job>>;

function printingJobs(count: number, length: number): Jobs {
  const steps = Array.from({ length }, (_, n) => ({ name: `step-${n}`, run: "echo started; seq 3; echo finished" }));
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`job-${n}`, { "runs-on": "bash", steps }]));
}

const example = new URL("../../../examples/data-sharing/workflow.yaml", import.meta.url);

export const comparedWorkflows: Readonly<Record<string, Jobs>> = {
  "one step": printingJobs(1, 1),
  "ten steps in a row": printingJobs(1, 10),
  "20 jobs of five steps": printingJobs(20, 5),
  "the data-sharing example": parse(readFileSync(example, "utf8")).spec.jobs,
};

export interface ArgoWorkflow extends KubeObject {
  readonly spec: object;
  readonly status?: { readonly phase?: string; readonly finishedAt?: string };
}

export const argoWorkflows: ResourceType<ArgoWorkflow> = {
  group: "argoproj.io",
  version: "v1alpha1",
  kind: "Workflow",
  plural: "workflows",
  namespaced: true,
};

/** What the Pods of Argo need from the namespace. */
export interface ArgoSettings {
  readonly image: string;
  readonly serviceAccountName: string;
  /** The location of the artifact store, in Argo's format. */
  readonly s3: object;
}

const directory = "/work";

const containerOf = ({ run }: Step, image: string) => ({
  image,
  imagePullPolicy: "IfNotPresent",
  command: ["bash", "-ec", run],
  workingDir: directory,
  env: [
    { name: "KRUNTIME_OUTPUTS", value: `${directory}/outputs` },
    { name: "KRUNTIME_ARTIFACTS_DIR", value: `${directory}/artifacts` },
  ],
});

const volumes = [{ name: "work", emptyDir: {} }];
const volumeMounts = [{ name: "work", mountPath: directory }];
const downloadsOf = ({ steps }: Job) => steps.flatMap(({ artifacts = [] }) => artifacts);

function specOf(jobs: Jobs, { serviceAccountName }: ArgoSettings, templateOf: (job: Job, name: string) => object) {
  const tasks = Object.entries(jobs).map(([name, { needs }]) => ({ name, template: name, dependencies: needs }));
  const templates = Object.entries(jobs).map(([name, job]) => ({ name, ...templateOf(job, name) }));
  return {
    entrypoint: "main",
    serviceAccountName,
    volumes,
    templates: [{ name: "main", dag: { tasks } }, ...templates],
  };
}

/** Each job is one Pod whose containers share a directory. This is Argo's fastest way to run separate steps. */
export function withContainerSets(jobs: Jobs, settings: ArgoSettings): object {
  const artifactOf = (from: string, path: string, index: number) => ({
    name: `artifact-${index}`,
    path: `${directory}/${path}`,
    archive: { none: {} },
    mode: 0o644,
    s3: { ...settings.s3, key: `argo-benchmark/${from}` },
  });
  return specOf(jobs, settings, (job, jobName) => {
    const prefix = `jobs.${jobName}.artifacts.`;
    const uploads = Object.values(jobs)
      .flatMap(downloadsOf)
      .filter(({ from }) => from.startsWith(prefix));
    // Argo transfers artifacts only for a container with this name.
    const names = job.steps.map(({ name }) => name).with(-1, "main");
    const containers = job.steps.map((step, index) => ({
      name: names[index],
      dependencies: names.slice(0, index).slice(-1),
      ...containerOf(step, settings.image),
    }));
    return {
      containerSet: { volumeMounts, containers },
      inputs: { artifacts: downloadsOf(job).map(({ from, path }, index) => artifactOf(from, path, index)) },
      outputs: {
        artifacts: uploads.map(({ from }, index) => artifactOf(from, `artifacts/${from.slice(prefix.length)}`, index)),
      },
    };
  });
}

/** Returns undefined if a Pod for each step is the same as a container set, or would need a shared volume. */
export function withPodForEachStep(jobs: Jobs, settings: ArgoSettings): object | undefined {
  const jobList = Object.values(jobs);
  if (jobList.every(({ steps }) => steps.length === 1) || jobList.flatMap(downloadsOf).length > 0) return undefined;
  return specOf(jobs, settings, ({ steps }) => ({
    steps: steps.map((step) => [
      { name: step.name, inline: { container: { ...containerOf(step, settings.image), volumeMounts } } },
    ]),
  }));
}
