import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { followWorkflowRun } from "../cluster/follow-workflow.ts";
import { jobsWithSource, neededRuntimes, requireRuntimes } from "../cluster/needed-runtimes.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { firstGithubFlag, type GithubFlags, parallelismOption, withGithubOptions } from "../github/flags.ts";
import { type Manifest, nameOf } from "../manifests/manifest.ts";
import { entries, member } from "../manifests/members.ts";
import type { Plan } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";
import { type AddCommand, collectValues, type LabelFlags, labelOption, pairs, withExamples } from "./command.ts";

interface Flags extends ClusterFlags, GithubFlags, LabelFlags {
  readonly parallelism?: number;
  readonly filename?: readonly string[];
  readonly set?: Readonly<Record<string, string>>;
  readonly upload?: Readonly<Record<string, string>>;
  readonly workflow?: readonly string[];
  readonly name?: string;
  readonly trial?: true;
  readonly follow?: true;
}

/** `krt workflow run NAME | -f FILE` */
export const addWorkflowRun: AddCommand = (parent, env, end) => {
  const command = parent
    .command("run")
    .summary("run a Workflow")
    .description(
      "Starts a Workflow. Specify the name of a Workflow in the cluster, or pass files with -f. With -f, krt creates the WorkflowRuns that the files define. If the files define no WorkflowRuns, krt starts every top-level Workflow in the files. It also stores the Workflows, unless the run is a trial. Files run as a trial if they have a source, or differ from a Workflow that was deployed or applied.",
    )
    .argument("[NAME]", "name of a Workflow")
    .option("-f, --filename <path>", "file or directory to run, or - for standard input (repeatable)", collectValues)
    .option("--trial", "run without storing any Workflow, and without affecting its last result")
    .option("--set <name=value>", "set an input of the Workflow (repeatable)", pairs)
    .option("--upload <name=path>", "pass a local file or folder as an artifact input (repeatable)", pairs)
    .option("--workflow <name>", "only run this Workflow from the files (repeatable)", collectValues)
    .option("--name <name>", "name of the WorkflowRun (default: a generated name)")
    .addOption(labelOption("WorkflowRun"))
    .addOption(parallelismOption())
    .option(
      "--follow",
      "show progress and step output, and exit with the result of the run; interrupting krt stops the run",
    )
    .action(async (name: string | undefined, flags: Flags) => {
      end(await inCluster(flags, env, (cluster) => run(name, flags, cluster)));
    });
  withExamples(withGithubOptions(withClusterOptions(command)), env, "workflow run", [
    [
      "Run a stored Workflow with an input, and follow it until it finishes",
      "workflow run release --set version=1.2 --follow",
    ],
    ["Pass a local folder as an artifact input", "workflow run report --upload data=./data"],
    ["Run the workflow in a file", "workflow run -f ci.yaml --follow"],
    ["Try a file without storing its Workflow", "workflow run -f draft.yaml --trial --follow"],
  ]);
};

async function run(name: string | undefined, flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  const { filename: paths } = flags;
  if ((name === undefined) === (paths === undefined)) {
    const message = name === undefined ? "no Workflow specified" : "a Workflow name cannot be combined with --filename";
    throw new CliError(message, { advice: "Specify either the name of a Workflow or files with --filename." });
  }
  if (name !== undefined && flags.workflow !== undefined) {
    throw new CliError("--workflow applies only with --filename", {
      advice: "Remove --workflow, because you already specified a Workflow by name.",
    });
  }
  const githubFlag = firstGithubFlag(flags);
  if (name !== undefined && githubFlag !== undefined) {
    throw new CliError(`${githubFlag} applies only with --filename`, {
      advice: "Specify the GitHub workflow file with --filename, or set an input of the stored Workflow with --set.",
    });
  }
  if (name !== undefined) return follow([await start(name, flags, cluster)], flags, cluster);
  const manifestPaths = paths ?? [];
  return follow(await startFiles(manifestPaths, flags, cluster), flags, { ...cluster, manifestPaths });
}

async function start(
  workflow: string,
  { set, upload, name, parallelism, label, trial }: Flags,
  cluster: ClusterContext,
): Promise<string> {
  const { client, namespace } = cluster;
  // Check first, because a WorkflowRun for a missing Workflow would only fail.
  const found = await client.of(workflows).get({ name: workflow, namespace });
  const needs = await neededRuntimes(jobsWithSource(found.spec), (used) => jobsOf(used, cluster));
  await requireRuntimes(needs, new Set(), cluster);
  const { typedInputs } = await import("../inputs/set-inputs.ts");
  const uploads = upload && (await (await import("../inputs/uploads.ts")).readUploads(upload, cluster.env));
  const values = typedInputs(found, set ?? {}, {}, uploads?.names);
  const inputs = { ...values, ...(await uploads?.send({ workflowRef: { name: workflow } }, cluster)) };
  const metadata = {
    namespace,
    ...(name === undefined ? { generateName: `${workflow}-` } : { name }),
    ...(label && { labels: label }),
  };
  const created = await client.of(workflowRuns).create(
    {
      metadata: metadata as WorkflowRun["metadata"],
      spec: {
        workflowRef: { name: workflow },
        ...((set ?? upload) && { inputs }),
        ...(trial && { trial: {} }),
        ...(parallelism && { parallelism }),
      },
    },
    { fieldValidation: "Strict" },
  );
  return created.metadata.name;
}

/** Returns the jobs of a Workflow, or undefined if it cannot be read. */
async function jobsOf(workflow: string, { client, namespace }: ClusterContext): Promise<unknown> {
  const found = await client
    .of(workflows)
    .get({ name: workflow, namespace })
    .catch(() => undefined);
  return jobsWithSource(found?.spec);
}

async function startFiles(paths: readonly string[], flags: Flags, cluster: ClusterContext): Promise<string[]> {
  const { client, namespace, env } = cluster;
  const [{ withInputs }, { orderedPlan, withParallelism }, { readManifests }, { submit }, { readGithubOptions }] =
    await Promise.all([
      import("../inputs/set-inputs.ts"),
      import("../manifests/plan.ts"),
      import("../manifests/read.ts"),
      import("../manifests/submit.ts"),
      import("../github/options.ts"),
    ]);
  const { githubFiles } = await import("../github/recognize.ts");
  const manifests = await readManifests(paths, flags.namespace, env.files, namespace, {
    dialect: githubFiles({ kind: "cluster" }, await readGithubOptions(flags, env)),
    warn: (line) => env.err.write(`${line}\n`),
  });
  const uploads = flags.upload && (await (await import("../inputs/uploads.ts")).readUploads(flags.upload, env));
  const plan = withParallelism(
    withInputs(orderedPlan(manifests, flags.workflow), flags.set ?? {}, uploads),
    flags.parallelism,
  );
  if (flags.matrix !== undefined) (await import("../github/check-matrix.ts")).checkMatrix(plan, flags.matrix);
  const runs = plan.executions.flatMap(({ kind, manifest }) => (kind === "Run" ? [manifest] : []));
  if (runs.length > 0) {
    throw new ManifestError(
      runs.map(({ file, at }) => ({
        file,
        ...at("kind"),
        message: "this command runs only workflows, not Runs",
        advice: `Use \`${env.invokedAs} run\` or \`kubectl create\` instead.`,
      })),
    );
  }
  for (const { object, manifest } of plan.executions) {
    await requireRuntimesOf(object, ` of ${nameOf(manifest)}`, manifests, cluster);
  }
  const { rethrowWithInputAdvice } = await import("../inputs/set-inputs.ts");
  const hasGithub = manifests.some(({ defaultContext }) => defaultContext !== undefined);
  const send = hasGithub ? (await import("../github/submit.ts")).submitGithub : submit;
  const { readSources } = await import("../manifests/sources.ts");
  const created = await send(withName(withLabels(plan, flags), flags), {
    client,
    sources: await readSources(plan.definitions, env),
    note: (text) => env.err.write(`${text}\n`),
    trial: flags.trial,
    deployCommand: deployCommand(paths, flags, env.invokedAs),
  }).catch(rethrowWithInputAdvice);
  return created.map(({ metadata }) => metadata.name);
}

/** Returns the command that deploys the same files to the same cluster and namespace. */
function deployCommand(paths: readonly string[], { kubeconfig, context, namespace }: Flags, krt: string): string {
  const files = paths.flatMap((path) => ["-f", path]);
  const target = Object.entries({ kubeconfig, context, namespace }).flatMap(([flag, value]) =>
    value === undefined ? [] : [`--${flag}`, value],
  );
  return `${krt} workflow deploy ${[...files, ...target].map(shellArgument).join(" ")}`;
}

function withName(plan: Plan, { name }: Flags): Plan {
  const [execution, ...others] = plan.executions;
  if (name === undefined || execution?.kind !== "WorkflowRun") return plan;
  if (others.length > 0) {
    throw new CliError(`--name requires a single run, but the files start ${plan.executions.length} runs`, {
      advice: "Select one Workflow with --workflow, or remove --name.",
    });
  }
  const { generateName: _, ...metadata } = execution.object.metadata;
  const object = { ...execution.object, metadata: { ...metadata, name } };
  return { ...plan, executions: [{ ...execution, object }] };
}

function withLabels(plan: Plan, { label }: Flags): Plan {
  const executions = plan.executions.map((execution) => {
    if (label === undefined || execution.kind === "Run") return execution;
    const { metadata } = execution.object;
    const labels = { ...metadata.labels, ...label };
    return { ...execution, object: { ...execution.object, metadata: { ...metadata, labels } } };
  });
  return { ...plan, executions };
}

/** Rejects a WorkflowRun whose jobs require Runtimes that are in neither the files nor the cluster. */
async function requireRuntimesOf(
  object: KubeObject,
  ownerSuffix: string,
  manifests: readonly Manifest[],
  cluster: ClusterContext,
): Promise<void> {
  const { namespace = cluster.namespace } = object.metadata;
  const inNamespace = { ...cluster, namespace };
  const namespaceManifests = manifests.filter((manifest) => manifest.object.metadata.namespace === namespace);
  const inFiles = ({ kind }: { kind: string }) => namespaceManifests.filter(({ resource }) => resource.kind === kind);
  const find = async (name: string): Promise<unknown> => {
    const localWorkflow = inFiles(workflows).find((manifest) => manifest.object.metadata.name === name);
    return localWorkflow === undefined ? jobsOf(name, inNamespace) : jobsWithSource(localWorkflow.object.spec);
  };
  const name = member(object, "spec", "workflowRef", "name");
  const allJobs = typeof name === "string" ? await find(name) : member(object, "spec", "jobs");
  const workflow = inFiles(workflows).find((manifest) => manifest.object.metadata.name === name);
  const selected = member(workflow?.object, "spec", "github", "onlyJobs");
  const jobs = Array.isArray(selected)
    ? Object.fromEntries(entries(allJobs).filter(([id]) => selected.includes(id)))
    : allJobs;
  const known = new Set(inFiles(runtimes).map((manifest) => manifest.object.metadata.name));
  const isGithub = member(workflow?.object, "spec", "github") !== undefined;
  const alternative = isGithub ? "To run a GitHub job on another Runtime, add --platform LABEL=RUNTIME." : undefined;
  await requireRuntimes(await neededRuntimes(jobs, find), known, inNamespace, ownerSuffix, alternative);
}

/** Follows the runs one at a time. A run that has already finished is shown immediately. */
async function follow(names: readonly string[], flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  let code: ExitCode = exitCodes.succeeded;
  for (const name of names) {
    if (!flags.follow) cluster.env.out.write(`${name}\n`);
    else if (code !== exitCodes.interrupted) code = (await followWorkflowRun(name, true, true, cluster)) || code;
  }
  return code;
}
