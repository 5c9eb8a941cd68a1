/** Turns the arguments of `krt local run` into a plan. */

import { workflows } from "#api/resources.ts";
import { withNeededJobs } from "#sdk/definitions/needed-jobs.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type GithubFlags, nativeFlags } from "../github/flags.ts";
import { type GithubOptions, readGithubOptions } from "../github/options.ts";
import { githubFiles } from "../github/recognize.ts";
import { type RawInputs, withInputs } from "../inputs/set-inputs.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { member } from "../manifests/members.ts";
import { isGithubSelection, withOnlyJobs } from "../manifests/only-jobs.ts";
import { type Plan, planOf, withParallelism } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";
import { readManifests } from "../manifests/read.ts";
import { onThisMachine, runtimeNames, thisMachine } from "../manifests/this-machine.ts";
import { checkActArguments, unreadFileHints } from "./act-hints.ts";
import { withBuiltInRuntimes } from "./built-in-runtimes.ts";
import { readSecrets, type SecretFlags, withSecrets } from "./secrets.ts";
import { withListedReferences, withReferencedSecrets } from "./value-from.ts";

export interface PrepareOptions extends SecretFlags, GithubFlags {
  readonly namespace: string | undefined;
  /** Inputs of the Workflows. */
  readonly set: RawInputs;
  readonly upload?: RawInputs;
  /** The names of the Workflows to run. If empty, the files determine what runs. */
  readonly workflows: readonly string[];
  readonly parallelism?: number;
  /** The jobs are only listed, so their actions are not downloaded. */
  readonly list?: boolean;
}

/** @throws ManifestError or CliError */
export async function prepare(
  pathArguments: readonly string[],
  options: PrepareOptions,
  env: Environment,
): Promise<Plan> {
  await checkActArguments(pathArguments, options.namespace, env.files);
  const secrets = await readSecrets(options, env);
  const github = await readGithubOptions(options, env, nativeFlags);
  const warn = (line: string) => {
    if (!options.list) env.err.write(`${line}\n`);
  };

  const paths = pathArguments.length > 0 ? pathArguments : await discover(options, github, env);
  const manifests = await readManifests(paths, options.namespace, env.files, undefined, {
    dialect: githubFiles(options.list ? { kind: "list" } : { kind: "local", secrets: [...secrets.keys()] }, github),
    warn,
  }).catch((error: unknown) => {
    if (pathArguments.length > 0 || !(error instanceof ManifestError)) throw error;

    const advice = `To run another workflow, specify its file: ${env.invokedAs} local run .github/workflows/FILE`;
    throw paths.length > 1 ? new ManifestError(error.problems, advice) : error;
  });
  if (manifests.some(({ object }) => member(object, "spec", "github") !== undefined))
    for (const hint of await unreadFileHints(options, env.files)) warn(hint);

  checkPlatforms(options, manifests);
  // An event also triggers a workflow that another workflow calls.
  const triggered =
    pathArguments.length > 0
      ? []
      : paths.flatMap((path) => manifests.filter((manifest) => isWorkflowOf(path, manifest)));
  const requestedWorkflows =
    options.workflows.length > 0 ? options.workflows : triggered.map(({ object }) => object.metadata.name);
  const nativeJobs = manifests.some(isGithubSelection) ? undefined : options.job;
  const complete = withBuiltInRuntimes(withNeededJobs(await onThisMachine(manifests, env.files), nativeJobs));
  const listing = withSecrets(withListedReferences(complete, manifests), secrets);
  const ordered = withOnlyJobs(planOf(withReferencedSecrets(listing, secrets), requestedWorkflows), options.job);
  const uploads = options.upload && (await (await import("../inputs/uploads.ts")).readUploads(options.upload, env));
  const plan = withParallelism(withInputs(ordered, options.set, uploads), options.parallelism);
  if (options.matrix !== undefined) await (await import("../github/check-matrix.ts")).checkMatrix(plan, options.matrix);
  return plan;
}

const isWorkflowOf = (path: string, { resource, file }: Manifest): boolean =>
  resource.kind === workflows.kind && file === path;

async function discover(options: PrepareOptions, github: GithubOptions, env: Environment): Promise<readonly string[]> {
  const { discoverWorkflows } = await import("../github/discover.ts");
  const includeAll = (options.list === true || options.workflows.length > 0) && options.event === undefined;
  const { paths, notes } = await discoverWorkflows(github, includeAll, env.files);
  for (const note of notes) env.err.write(`${note}\n`);
  return paths;
}

/** A job whose Runtime does not exist would wait until the timeout. */
function checkPlatforms(
  { platform = {}, namespace = "default" }: PrepareOptions,
  manifests: readonly Manifest[],
): void {
  const defined = [...runtimeNames(manifests, namespace), "-self-hosted"];
  const [label, runtime] = Object.entries(platform).find(([, name]) => !defined.includes(name)) ?? [];
  if (runtime === undefined) return;
  throw new CliError(`--platform: Runtime ${runtime} is not defined in the files`, {
    advice: `Include the file that defines it, or use --platform ${label}=${thisMachine}.`,
  });
}
