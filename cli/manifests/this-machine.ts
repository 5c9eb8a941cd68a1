/** Presents this machine as a GitHub Actions runner. */
import { jsonEqual } from "#api/json.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isBuiltIn } from "#workflows/github/actions.ts";
import { isMap, type Map_ } from "#workflows/github/model.ts";
import { writtenRuntime } from "#workflows/runtime-name.ts";
import type { InputFiles } from "../environment.ts";
import type { Manifest } from "./manifest.ts";
import { entries, member } from "./members.ts";

const platform =
  process.platform === "darwin" ? /^macos/i : process.platform === "win32" ? /^windows/i : /^(ubuntu|linux)/i;

/** Whether a `runs-on` label matches this machine. */
export const isThisMachine = (label: string): boolean => platform.test(label) || label === "self-hosted";

/** Returns the runner information that built-in actions need. @param directory the path of the working tree */
export function runnerHere(directory: string): Record<string, string> {
  const home = process.env.HOME;
  return {
    RUNNER_SOURCE: directory,
    RUNNER_NODE: process.execPath,
    ...(home !== undefined && { RUNNER_USER_HOME: home, RUNNER_CACHE: `${home}/.cache/kruntimes/actions` }),
  };
}

/**
 * Adapts manifests for a local run. Built-in actions get the working tree, and runners and images that no file defines map to this
 * machine.
 */
export async function onThisMachine(manifests: readonly Manifest[], files: InputFiles): Promise<Manifest[]> {
  const all = [...manifests];
  for (const [index, manifest] of manifests.entries()) {
    const {
      metadata: { namespace = "default" },
      spec,
    } = manifest.object;
    const jobs = entries(member(spec, "jobs"));
    for (const [, job] of jobs) {
      const name = writtenRuntime(job) ?? "";
      const isThere = all.some(
        ({ resource, object: { metadata } }) =>
          resource.kind === runtimes.kind && metadata.name === name && metadata.namespace === namespace,
      );
      if (isThere || name === "" || !(isThisMachine(name) || member(job, "container"))) continue;
      const made = machineObjects(name, namespace, (resource, object) => ({
        ...manifest,
        resource,
        object: object as Manifest["object"],
        scalar: () => undefined,
      }));
      // All of these Runtimes share one store, so that jobs can pass artifacts to each other.
      all.push(...made.filter((one) => !all.some(({ object }) => jsonEqual(object, one.object))));
    }
    if (!isMap(spec) || !jobs.some(([, job]) => usesBuiltIn(job))) continue;
    const runner = Object.entries(runnerHere((await files.repositoryOf(manifest.file)).directory));
    const env = Object.fromEntries(runner.filter(([name]) => member(spec, "env", name) === undefined));
    const updatedJobs = jobs.map(([id, job]) => [
      id,
      usesBuiltIn(job) ? { ...job, env: { ...env, ...(job.env as Map_) } } : job,
    ]);
    all[index] = {
      ...manifest,
      object: { ...manifest.object, spec: { ...spec, jobs: Object.fromEntries(updatedJobs) } },
    };
  }
  return all;
}

const usesBuiltIn = (job: unknown): job is Map_ =>
  isMap(job) && Array.isArray(job.steps) && job.steps.some((step) => isBuiltIn(String(member(step, "uses"))));

/** Returns a Runtime for this machine, and the claim for its artifacts. */
export function machineObjects(
  name: string,
  namespace: string,
  manifest: (resource: ResourceType<KubeObject>, object: object) => Manifest,
): Manifest[] {
  const claim = "this-machine-artifacts";
  const spec = {
    replicas: 1,
    capacity: { resources: { runs: 32 } },
    server: { type: "Injected", interpreter: "bash" },
    template: { spec: { containers: [{ name: "runtime", image: "docker.io/library/ubuntu:24.04" }] } },
    artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: claim } },
  };
  const volume = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "10Gi" } } };
  return [
    manifest(persistentVolumeClaims as ResourceType<KubeObject>, {
      metadata: { name: claim, namespace },
      spec: volume,
    }),
    manifest(runtimes as ResourceType<KubeObject>, { metadata: { name, namespace }, spec }),
  ];
}
