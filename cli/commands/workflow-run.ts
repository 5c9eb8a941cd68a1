import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { carriesDefinitions, submittedFilesAnnotation } from "#api/workflows/reuse-command.ts";
import { isNotFound } from "#kube/transport.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { followWorkflowRun } from "../cluster/follow-on-demand.ts";
import { jobsWithSource, neededRuntimes, requireRuntimes } from "../cluster/needed-runtimes.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import {
  firstGithubFlag,
  type GithubFlags,
  nativeFlags,
  parallelismOption,
  withGithubOptions,
} from "../github/flags.ts";
import { type Manifest, nameOf } from "../manifests/manifest.ts";
import { entries, member } from "../manifests/members.ts";
import type { Plan } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";
import { checkReuseFlags, type ReuseFlags, withReuseOptions } from "../reuse/flags.ts";
import { requireJobsOf } from "../reuse/job-flags.ts";
import { type AddCommand, collectValues, type LabelFlags, labelOption, pairs, withExamples } from "./command.ts";

interface Flags extends ClusterFlags, GithubFlags, LabelFlags, ReuseFlags {
  readonly parallelism?: number;
  readonly filename?: readonly string[];
  readonly set?: Readonly<Record<string, string>>;
  readonly upload?: Readonly<Record<string, string>>;
  readonly workflow?: readonly string[];
  readonly name?: string;
  readonly trial?: true;
  readonly follow?: true;
}

/** `krt workflow run [NAME | -f FILE] [--reuse RUN]` */
export const addWorkflowRun: AddCommand = (parent, env, end) => {
  const command = parent
    .command("run")
    .summary("run a Workflow")
    .description(
      "Starts a Workflow. Specify the name of a Workflow in the cluster, or pass files with -f. With -f, krt creates the WorkflowRuns that the files define. If the files define no WorkflowRuns, krt starts every top-level Workflow in the files. A run that uses a Workflow or an Action from the files is a trial. It stores neither, so schedules and webhooks keep using the deployed version. To store them, use the deploy command. A run with --job is also a trial. With --reuse, the new run uses the current code, takes over the inputs and the scheduled time of an earlier run, and keeps the results that are still valid.",
    )
    .argument("[NAME]", "name of a Workflow (default with --reuse: the Workflow of the earlier run)")
    .option("-f, --filename <path>", "file or directory to run, or - for standard input (repeatable)", collectValues)
    .option("--trial", "run a stored Workflow without affecting its last result")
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
      checkReuseFlags(flags, env.invokedAs);
      end(await inCluster(flags, env, (cluster) => run(name, flags, cluster)));
    });
  withExamples(withGithubOptions(withReuseOptions(withClusterOptions(command)), nativeFlags), env, "workflow run", [
    [
      "Run a stored Workflow with an input, and follow it until it finishes",
      "workflow run release --set version=1.2 --follow",
    ],
    ["Pass a local folder as an artifact input", "workflow run report --upload data=./data"],
    ["Try the workflow in a file, without storing it", "workflow run -f ci.yaml --follow"],
    ["Run one job and the jobs that it needs", "workflow run -f draft.yaml --job test --follow"],
    ["Continue a draft after you have fixed it", "workflow run -f draft.yaml --reuse sales@latest --follow"],
    ["Continue a failed run after you have deployed a fix", "workflow run --reuse sales-x7k2p"],
    ["Preview which jobs would be kept", "workflow run --reuse sales-x7k2p --rerun load --dry-run"],
  ]);
};

async function run(name: string | undefined, flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  const { filename: paths } = flags;
  if (name === undefined ? paths === undefined && flags.reuse === undefined : paths !== undefined) {
    const message = name === undefined ? "no Workflow specified" : "a Workflow name cannot be combined with --filename";
    throw new CliError(message, { advice: "Specify either the name of a Workflow or files with --filename." });
  }

  if (paths === undefined && flags.workflow !== undefined) {
    throw new CliError("--workflow applies only with --filename", {
      advice: "Remove --workflow, and specify the Workflow by name.",
    });
  }

  const githubFlag = firstGithubFlag(flags, nativeFlags);
  if (paths === undefined && githubFlag !== undefined) {
    throw new CliError(`${githubFlag} applies only with --filename`, {
      advice: "Specify the GitHub workflow file with --filename, or set an input of the stored Workflow with --set.",
    });
  }

  if (paths === undefined) return follow(await start(name, flags, cluster), flags, cluster);
  return follow(await startFiles(paths, flags, cluster), flags, { ...cluster, manifestPaths: paths });
}

const reuseModule = () => import("../reuse/earlier-run.ts");

/** Starts a stored Workflow. Returns no run after a dry run. */
async function start(given: string | undefined, flags: Flags, cluster: ClusterContext): Promise<WorkflowRun[]> {
  const { set, upload, name, parallelism, label, job, reuse } = flags;
  const { client, namespace } = cluster;
  const isTrial = flags.trial === true || job !== undefined;
  const earlier =
    reuse === undefined
      ? undefined
      : await (await reuseModule()).findEarlierRun(reuse, { workflow: given, isTrial }, cluster);
  const workflow = given ?? storedWorkflowOf(earlier, isTrial);

  // Check first, because a WorkflowRun for a missing Workflow would only fail.
  const found = await client
    .of(workflows)
    .get({ name: workflow, namespace })
    .catch((error: unknown) => rethrowIfOnlyTried(error, workflow, cluster));
  requireJobsOf(flags, found.spec);

  const requested: WorkflowRunSpec = {
    workflowRef: { name: workflow },
    ...(isTrial && { trial: {} }),
    ...(job && { onlyJobs: [...new Set(job)] }),
    ...(parallelism && { parallelism }),
  };
  const spec = earlier
    ? await (await reuseModule()).withReuse(requested, earlier, found.spec, flags, cluster)
    : requested;
  const metadata = {
    namespace,
    ...(name === undefined ? { generateName: `${workflow}-` } : { name }),
    ...(label && { labels: label }),
  } as WorkflowRun["metadata"];

  const { typedInputs } = await import("../inputs/set-inputs.ts");
  const uploads = upload && (await (await import("../inputs/uploads.ts")).readUploads(upload, cluster.env));
  const values = typedInputs(found, set ?? {}, spec.inputs, uploads?.names);
  await checkRun({ metadata, spec: { ...spec, inputs: { ...values, ...uploads?.preview() } } }, cluster);
  const needs = await neededRuntimes(jobsWithSource(found.spec, job), (used) => readJobs(used, cluster));
  await requireRuntimes(needs, new Set(), cluster);

  const inputs = { ...values, ...(await uploads?.send({ workflowRef: { name: workflow } }, cluster)) };
  const run = { metadata, spec: { ...spec, ...((set ?? upload) && { inputs }) } };
  if (earlier && flags.dryRun) return dryRun([run], earlier, cluster);
  return [await client.of(workflowRuns).create(run, { fieldValidation: "Strict" })];
}

/** A user who has run a file can expect its Workflow to exist. */
async function rethrowIfOnlyTried(cause: unknown, workflow: string, cluster: ClusterContext): Promise<never> {
  if (!isNotFound(cause)) throw cause;

  const { listRecentRuns } = await import("../cluster/latest-run.ts");
  const latest = (await listRecentRuns(workflow, cluster).catch(() => [])).at(-1);
  if (latest?.run.spec.trial === undefined) throw cause;

  throw new CliError(`Workflow "${workflow}" not found in namespace ${cluster.namespace}`, {
    advice: `Running a file does not store its Workflow. To store it, run \`${cluster.env.invokedAs} workflow deploy -f FILE\`.`,
    exitCode: exitCodes.rejected,
    cause,
  });
}

/** Returns the Workflow that `--reuse` starts if the command names neither a Workflow nor files. */
function storedWorkflowOf(earlier: WorkflowRun | undefined, isTrial: boolean): string {
  const name = earlier?.spec.workflowRef?.name;
  // The deployed Workflow would silently replace a draft.
  if (earlier !== undefined && name !== undefined && (isTrial || !carriesDefinitions(earlier))) return name;
  throw new CliError(`WorkflowRun ${earlier?.metadata.name} was started from files, not from a stored Workflow`, {
    advice: "Pass the files with -f.",
    exitCode: exitCodes.rejected,
  });
}

async function checkRun(run: WorkflowRun, cluster: ClusterContext): Promise<void> {
  if (run.spec.onlyJobs === undefined && run.spec.reuse === undefined) return;

  const { checkSelection } = await import("../reuse/check-selection.ts");
  await checkSelection(run, cluster, (line) => cluster.env.err.write(`${line}\n`));
}

async function dryRun(runs: readonly WorkflowRun[], earlier: WorkflowRun, cluster: ClusterContext): Promise<[]> {
  const { showDryRun } = await import("../reuse/show-plan.ts");
  for (const run of runs) await showDryRun(run, earlier, cluster);
  return [];
}

/** Returns the jobs of a Workflow, or undefined if it cannot be read. */
async function readJobs(
  workflow: string,
  { client, namespace }: ClusterContext,
  onlyJobs?: readonly string[],
): Promise<unknown> {
  const found = await client
    .of(workflows)
    .get({ name: workflow, namespace })
    .catch(() => undefined);
  return jobsWithSource(found?.spec, onlyJobs);
}

async function startFiles(paths: readonly string[], flags: Flags, cluster: ClusterContext): Promise<WorkflowRun[]> {
  const { client, namespace, env } = cluster;
  const [
    { withInputs },
    { orderedPlan, withParallelism },
    { readManifests },
    { previewRuns, submit, withTrials },
    { readGithubOptions },
  ] = await Promise.all([
    import("../inputs/set-inputs.ts"),
    import("../manifests/plan.ts"),
    import("../manifests/read.ts"),
    import("../manifests/submit.ts"),
    import("../github/options.ts"),
  ]);
  const { githubFiles } = await import("../github/recognize.ts");
  const manifests = await readManifests(paths, flags.namespace, env.files, namespace, {
    dialect: githubFiles({ kind: "cluster" }, await readGithubOptions(flags, env, nativeFlags)),
    warn: (line) => env.err.write(`${line}\n`),
  });
  const uploads = flags.upload && (await (await import("../inputs/uploads.ts")).readUploads(flags.upload, env));
  const { withOnlyJobs } = await import("../manifests/only-jobs.ts");
  const requested = withOnlyJobs(orderedPlan(manifests, flags.workflow), flags.job);
  rejectRuns(requested, env.invokedAs);
  const selected = await withTrials(requested, flags.trial === true, client);

  const { reuse } = flags;
  const reusing =
    reuse === undefined
      ? undefined
      : await (await import("../reuse/from-files.ts")).reusingPlan(selected, { ...flags, reuse }, cluster);
  const plan = withParallelism(withInputs(reusing?.plan ?? selected, flags.set ?? {}, uploads), flags.parallelism);
  if (flags.matrix !== undefined) await (await import("../github/check-matrix.ts")).checkMatrix(plan, flags.matrix);

  for (const { object, manifest } of plan.executions) {
    await requireRuntimesOf(object, ` of ${nameOf(manifest)}`, manifests, cluster);
  }

  const { rethrowWithInputAdvice } = await import("../inputs/set-inputs.ts");
  const hasGithub = manifests.some(({ defaultContext }) => defaultContext !== undefined);
  const { readSources } = await import("../manifests/sources.ts");
  const options = {
    client,
    deployCommand: flags.trial || flags.job ? undefined : deployCommand(paths, hasGithub, flags, env.invokedAs),
    sources: await readSources(plan.definitions, env),
    note: (text: string) => env.err.write(`${text}\n`),
    checkRun: (run: WorkflowRun) => checkRun(run, cluster),
  };

  const named = withName(withMetadata(plan, flags, hasGithub ? {} : submittedFilesAnnotation(paths)), flags);
  if (reusing && flags.dryRun)
    return dryRun(await previewRuns(named, options).catch(rethrowWithInputAdvice), reusing.earlier, cluster);

  const submitted = hasGithub ? (await import("../github/submission.ts")).withEventsInRuns(named) : named;
  return submit(submitted, options).catch(rethrowWithInputAdvice);
}

function rejectRuns({ executions }: Plan, krt: string): void {
  const runs = executions.flatMap(({ kind, manifest }) => (kind === "Run" ? [manifest] : []));
  if (runs.length === 0) return;
  throw new ManifestError(
    runs.map(({ file, at }) => ({
      file,
      ...at("kind"),
      message: "this command runs only workflows, not Runs",
      advice: `Use \`${krt} run\` or \`kubectl create\` instead.`,
    })),
  );
}

/** Returns the command that deploys the same files to the same cluster and namespace. */
function deployCommand(paths: readonly string[], hasGithub: boolean, flags: Flags, krt: string): string {
  const { kubeconfig, context, namespace } = flags;
  const target = Object.entries({ kubeconfig, context, namespace }).flatMap(([flag, value]) =>
    value === undefined ? [] : [`--${flag}`, value],
  );
  const command = (...words: string[]) => `${krt} workflow ${words.map(shellArgument).join(" ")}`;
  if (!hasGithub) return command("deploy", ...paths.flatMap((path) => ["-f", path]), ...target);

  // Without flags such as --platform, the stored Workflow would differ from the trial. Their values can be long.
  const flag = firstGithubFlag(flags, ["job", "matrix", "event", "eventFile"]);
  return `${command("import", ...paths)}${flag ? ` ${flag} ...` : ""} | ${command("deploy", "-f", "-", ...target)}`;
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

function withMetadata(plan: Plan, { label }: Flags, added: Readonly<Record<string, string>>): Plan {
  const executions = plan.executions.map((execution) => {
    if (execution.kind === "Run") return execution;

    const { labels, annotations } = execution.object.metadata;
    const metadata = {
      ...execution.object.metadata,
      ...(label && { labels: { ...labels, ...label } }),
      ...(Object.keys(added).length > 0 && { annotations: { ...annotations, ...added } }),
    };
    return { ...execution, object: { ...execution.object, metadata } };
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
  const find = async (name: string, onlyJobs?: readonly string[]): Promise<unknown> => {
    const localWorkflow = inFiles(workflows).find((manifest) => manifest.object.metadata.name === name);
    return localWorkflow === undefined
      ? readJobs(name, inNamespace, onlyJobs)
      : jobsWithSource(localWorkflow.object.spec, onlyJobs);
  };

  const name = member(object, "spec", "workflowRef", "name");
  const written = member(object, "spec", "onlyJobs");
  const onlyJobs = Array.isArray(written) ? written : undefined;
  const allJobs =
    typeof name === "string" ? await find(name, onlyJobs) : jobsWithSource(member(object, "spec"), onlyJobs);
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
async function follow(runs: readonly WorkflowRun[], flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  let code: ExitCode = exitCodes.succeeded;
  for (const run of runs) {
    const { name } = run.metadata;
    if (!flags.follow) cluster.env.out.write(`${name}\n`);
    else if (code !== exitCodes.interrupted) code = (await followWorkflowRun(name, true, true, cluster)) || code;
    if (!flags.follow && run.spec.reuse) await (await import("../reuse/show-plan.ts")).showPlan(run, cluster);
  }

  return code;
}
