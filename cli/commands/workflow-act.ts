import { type Command, InvalidArgumentError, Option } from "commander";
import type { WorkflowActionParameters, WorkflowActionSpec, WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { listAll } from "#kube/client.ts";
import { printable } from "#sdk/text.ts";
import { ActionError, performAction } from "#sdk/workflows/action-request.ts";
import { jobSelector, rerunParameters } from "#sdk/workflows/rerun.ts";
import { withoutUndefined } from "#util/json.ts";
import { actionError, admissionError } from "../cluster/action-errors.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { followWorkflowRun } from "../cluster/follow-on-demand.ts";
import { readEarlierWork, startLines } from "../cluster/follow-retry.ts";
import type { EarlierWork } from "../cluster/follow-workflow.ts";
import { forEachItem, forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { plainResume } from "../cluster/plain-resume.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { Uploads } from "../manifests/plan.ts";
import { type Format, formatHelp, parseFormat, show } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";
import { type AddCommand, duration, pairs, withExamples } from "./command.ts";

interface Flags extends ClusterFlags {
  readonly selector?: string;
  readonly all?: true;
  readonly nodeFieldSelector?: string;
  readonly gate?: string;
  readonly setOutput?: Readonly<Record<string, string>>;
  readonly message?: string;
  readonly restartSuccessful?: true;
  readonly failedItems?: true;
  readonly fromFailedStep?: true;
  readonly ignoreCleanup?: true;
  readonly ignoreContinuation?: true;
  readonly keepGates?: true;
  readonly openGates?: true;
  readonly job?: string;
  readonly allJobs?: true;
  readonly dryRun?: true;
  readonly follow?: true;
  readonly set?: Readonly<Record<string, string>>;
  readonly upload?: Readonly<Record<string, string>>;
  readonly timeout?: number;
  readonly wait: boolean;
  readonly output?: string;
}

interface Verb {
  readonly action: WorkflowActionVerb;
  readonly summary: string;
  readonly description: string;
  readonly options: readonly ("nodes" | "request" | "gates" | "comment" | "message" | "retry" | "skip")[];
  /** Builds the action's parameters from these options. */
  readonly parameters: (flags: Flags) => WorkflowActionParameters | undefined;
  /** Whether --all and --selector include this run. */
  readonly appliesTo: (run: WorkflowRun) => boolean;
  readonly examples: readonly (readonly [what: string, line: string])[];
}

const isUnfinished = ({ status }: WorkflowRun) => !hasEnded(status?.phase);

const verbs: Readonly<Record<WorkflowActionVerb, Omit<Verb, "action">>> = {
  Suspend: {
    summary: "suspend WorkflowRuns",
    description: "Suspends WorkflowRuns. Running steps continue, but no new steps start.",
    options: [],
    parameters: () => undefined,
    appliesTo: isUnfinished,
    examples: [["Suspend two runs", "workflow suspend ci-x7k2p ci-9ddk4"]],
  },
  Resume: {
    summary: "resume WorkflowRuns or approve their gates",
    description:
      "Resumes suspended WorkflowRuns, or approves their waiting gates (approval steps). If a suspended run also has waiting gates, choose --keep-gates or --open-gates. With --gate or --node-field-selector, only approves the selected gates.",
    options: ["nodes", "request", "gates", "comment"],
    parameters: resumeParameters,
    appliesTo: isUnfinished,
    examples: [
      ["Resume a suspended run, or approve all waiting gates of a run", "workflow resume ci-x7k2p"],
      ["End a suspension without approving anything", "workflow resume ci-x7k2p --keep-gates"],
      [
        "Approve one gate and set its output",
        "workflow resume ci-x7k2p --node-field-selector name=deploy/approve --set-output ok=yes",
      ],
      ["Approve with a comment", "workflow resume ci-x7k2p --message 'the totals match'"],
    ],
  },
  Stop: {
    summary: "stop WorkflowRuns or reject their gates",
    description:
      "Stops WorkflowRuns. Running steps are cancelled, but cleanup jobs still run. With --gate or --node-field-selector, rejects the selected gates (approval steps) instead of stopping the whole run.",
    options: ["nodes", "request", "message"],
    parameters: stopParameters,
    appliesTo: isUnfinished,
    examples: [
      ["Stop one run and give a reason", "workflow stop ci-x7k2p --message 'wrong branch'"],
      ["Stop all runs that have a label", "workflow stop -l branch=old"],
    ],
  },
  Terminate: {
    summary: "terminate WorkflowRuns",
    description: "Terminates WorkflowRuns. All running steps are cancelled, and cleanup jobs do not run.",
    options: [],
    parameters: () => undefined,
    appliesTo: isUnfinished,
    examples: [["Terminate one run", "workflow terminate ci-x7k2p"]],
  },
  Retry: {
    summary: "retry finished WorkflowRuns",
    description:
      "Retries WorkflowRuns. Reruns the jobs that failed, were stopped or never ran, and the jobs that depend on them. With --set, jobs that use the changed inputs also run again. Use --node-field-selector to retry only some of these jobs. Use --job or --all-jobs to rerun jobs even if they succeeded.",
    options: ["nodes", "retry"],
    parameters: retryParameters,
    appliesTo: ({ status }) => status?.phase === "Failed",
    examples: [
      ["Retry the failed jobs", "workflow retry ci-x7k2p"],
      ["Retry the latest run of a Workflow, and follow it", "workflow retry ci@latest --follow"],
      ["Show which jobs would run again", "workflow retry ci-x7k2p --dry-run"],
      ["Continue the failed jobs without repeating their finished steps", "workflow retry ci-x7k2p --from-failed-step"],
      ["Retry only the failed items of a batch job", "workflow retry ci-x7k2p --failed-items"],
      ["Retry with a different input value", "workflow retry ci-x7k2p --set region=south"],
      [
        "Rerun one job even if it succeeded, with its dependents and the cleanup jobs",
        "workflow retry ci-x7k2p --job build",
      ],
      ["Rerun all jobs with the same inputs", "workflow retry ci-x7k2p --all-jobs"],
    ],
  },
  Skip: {
    summary: "continue finished WorkflowRuns after a failed job",
    description:
      "Skips failed jobs, for example because you have done their work manually. The jobs that depend on them run as if they had succeeded. You cannot skip a gate (approval step). Requires permission to create WorkflowRuns.",
    options: ["skip"],
    parameters: skipParameters,
    appliesTo: ({ status }) => status?.phase === "Failed",
    examples: [
      ["Skip a job and supply its output", "workflow skip ci-x7k2p --job migrate --set-output version=42"],
      ["Skip one instance of a matrix", "workflow skip ci-x7k2p --job convert.7 --message 'corrupt file'"],
    ],
  },
};

const codeHelp = `
Exit codes:
    0  the action was applied
    1  the action was rejected, or is not possible in the run's current state
    2  the command line is invalid
    3  the action was accepted, but was not processed within --timeout
    5  the WorkflowRun was not found, or permission was denied`;

const gateChoice = (flag: string, description: string) =>
  new Option(flag, description).conflicts(["nodeFieldSelector", "gate"]);

/** Adds the options that a Retry and a Skip share. */
function addAttemptOptions(command: Command): void {
  const follow =
    "show new progress and step output, and exit with the result of the run; interrupting krt stops the run";
  command
    .option("--ignore-cleanup", "keep finished work even if a cleanup step or job has run after it")
    .option("--ignore-continuation", "continue even if a later run has reused this run")
    .addOption(new Option("--dry-run", "only show which jobs would run again").conflicts("output"))
    .addOption(new Option("--follow", follow).conflicts(["dryRun", "output", "wait"]));
}

/** `krt workflow suspend|resume|stop|terminate|retry|skip NAME...` */
export const addWorkflowActions: AddCommand = (parent, env, end) => {
  for (const action of Object.keys(verbs) as WorkflowActionVerb[]) {
    const verb = { action, ...verbs[action] };
    const word = action.toLowerCase();
    const command = parent
      .command(word)
      .summary(verb.summary)
      .description(verb.description)
      .argument("[NAME...]", "names of WorkflowRuns, or WORKFLOW@latest")
      .option("-l, --selector <labels>", "select the WorkflowRuns that match this label selector")
      .option("--all", "select all WorkflowRuns in the namespace")
      .option("--timeout <duration>", "how long to wait for the result (default: 30s)", duration)
      .option("--no-wait", "do not wait for the result; requires only permission to create WorkflowActions")
      .option("-o, --output <format>", `print the updated WorkflowRuns; ${formatHelp}`);
    if (verb.options.includes("nodes")) {
      command.option(
        "--node-field-selector <selector>",
        verb.options.includes("retry")
          ? "only retry these jobs, e.g. job=deploy"
          : "only act on these gates, e.g. name=deploy/approve",
      );
    }

    if (verb.options.includes("request")) {
      const help = "only act on the request for approval with this ID, which `workflow get` shows";
      command.addOption(new Option("--gate <id>", help).conflicts(["nodeFieldSelector", "all", "selector"]));
    }

    if (verb.options.includes("gates")) {
      command.option("--set-output <name=value>", "set an output of the selected gates (repeatable)", pairs);
      command.addOption(gateChoice("--keep-gates", "end the suspension, and approve nothing").conflicts("openGates"));
      command.addOption(gateChoice("--open-gates", "end the suspension, and approve all waiting gates"));
    }

    if (verb.options.includes("retry")) {
      command.option(
        "--job <id>",
        "rerun this job or matrix instance (e.g. test.2), the jobs that depend on it, and the cleanup jobs",
        oneJob,
      );
      command.option("--all-jobs", "rerun all jobs, including those that succeeded");
      command.option("--restart-successful", "also rerun the selected jobs that succeeded");
      command.option("--from-failed-step", "continue each failed job from its failed step, with its existing files");
      command.option("--failed-items", "in batch jobs, run only the items that failed or did not finish");
      command.option("--set <name=value>", "change the value of an input (repeatable)", pairs);
      command.option(
        "--upload <name=path>",
        "replace an artifact input with a local file or folder (repeatable)",
        pairs,
      );
      addAttemptOptions(command);
    }

    if (verb.options.includes("skip")) {
      command.requiredOption(
        "--job <id>",
        "skip this job or matrix instance (e.g. test.2), or all failed instances of this matrix",
        oneJob,
      );
      command.option("--set-output <name=value>", "set an output of the skipped job (repeatable)", pairs);
      command.option("--message <text>", "reason for skipping");
      addAttemptOptions(command);
    }

    if (verb.options.includes("comment")) command.option("--message <text>", "comment to keep in the run's history");
    if (verb.options.includes("message")) command.option("--message <text>", "reason for stopping");

    command.action(async (names: string[], flags: Flags) => {
      const format = flags.output === undefined ? undefined : parseFormat(flags.output);
      end(
        await inCluster(flags, env, async (cluster) =>
          act(verb, await chosen(verb, names, flags, cluster), await withGate(names, flags, cluster), format, cluster),
        ),
      );
    });
    withExamples(withClusterOptions(command), env, `workflow ${word}`, verb.examples);
    command.addHelpText("after", codeHelp);
  }
};

/** Replaces --gate with the selector of that request. */
async function withGate(names: readonly string[], flags: Flags, cluster: ClusterContext): Promise<Flags> {
  const [name = "", ...others] = names;
  if (flags.gate === undefined) return flags;
  if (others.length > 0)
    throw new CliError("--gate selects a gate of one WorkflowRun", { advice: "Specify one name." });

  const { selectorOfGate } = await import("../cluster/gate-id.ts");
  return { ...flags, nodeFieldSelector: await selectorOfGate(name, flags.gate, cluster) };
}

async function chosen(
  { action, appliesTo }: Verb,
  names: readonly string[],
  { selector: labelSelector, all }: Flags,
  { client, namespace }: ClusterContext,
): Promise<readonly string[]> {
  const selectionCount = [names.length > 0, labelSelector !== undefined, all === true].filter(Boolean).length;
  if (selectionCount !== 1) {
    throw new CliError(
      selectionCount === 0
        ? `no WorkflowRuns specified to ${action.toLowerCase()}`
        : "names, --selector and --all cannot be combined",
      {
        advice: "Specify either names, --selector or --all.",
      },
    );
  }

  if (names.length > 0) return names;

  const { items } = await listAll(client.of(workflowRuns), { namespace, labelSelector });
  const found = items.filter(appliesTo).map(({ metadata }) => metadata.name);
  if (found.length === 0) {
    throw new CliError(`found no WorkflowRuns to ${action.toLowerCase()} in namespace ${namespace}`, {
      exitCode: exitCodes.usage,
      advice: "Nothing was changed.",
    });
  }

  return found;
}

async function act(
  { action, parameters: buildParameters }: Verb,
  names: readonly string[],
  flags: Flags,
  format: Format | undefined,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  const { clock, random, interrupted: signal } = env;
  const uploads = flags.upload && (await (await import("../inputs/uploads.ts")).readUploads(flags.upload, env));
  const flagParameters = buildParameters(flags);
  const isPlainResume = action === "Resume" && !(flags.nodeFieldSelector ?? flags.keepGates ?? flags.openGates);
  async function parametersFor(name: string): Promise<WorkflowActionParameters | undefined> {
    if (uploads) return { retry: await retryWithUploads(flagParameters?.retry, uploads, name, cluster) };
    return isPlainResume ? plainResume(name, flagParameters, cluster) : flagParameters;
  }

  const after: WorkflowRun[] = [];
  const followed = new Map<string, EarlierWork>();
  const code = await forEachName(workflowRuns, names, cluster, async (name) => {
    try {
      const parameters = await parametersFor(name);
      if (flags.dryRun) {
        const { dryRunRetry } = await import("../cluster/retry-dry-run.ts");
        const preview = await dryRunRetry(name, parameters ?? {}, cluster);
        env.out.write(`${printable(preview)}\n`);
        return undefined;
      }

      const request = { namespace, name, action, ...(parameters && { parameters }) };
      const options = { wait: flags.wait, signal, ...(flags.timeout !== undefined && { timeoutMs: flags.timeout }) };
      const earlier = flags.follow && (await readEarlierWork(name, cluster));
      const done = await performAction(request, { client, clock, random }, options);
      const reopened = done.action.status?.resultingWorkflow?.name ?? done.action.spec.workflowRef.name;
      if (earlier) followed.set(reopened, { ...earlier, actionMessage: done.action.status?.message });
      if (done.run !== undefined) after.push(done.run);

      const message = done.action.status?.message ?? "";
      if (format === undefined) env.out.write(`${earlier ? startLines(message) : resultLine(done.action, message)}\n`);
      return undefined;
    } catch (error) {
      throw error instanceof ActionError
        ? await actionError(name, action, error, cluster, flags.nodeFieldSelector)
        : await admissionError(error, cluster);
    }
  });
  if (format !== undefined && after.length > 0) {
    const text = await show(after, { resource: workflowRuns, format, now: clock.now(), list: names.length > 1 });
    writeAs(format.as, env.out, text);
  }

  const follow = ([name, earlier]: [string, EarlierWork]) => followWorkflowRun(name, true, true, cluster, earlier);
  const result = await forEachItem(followed, cluster, follow);
  return code || result;
}

async function retryWithUploads(
  retry: WorkflowActionSpec["retry"],
  uploads: Uploads,
  name: string,
  cluster: ClusterContext,
) {
  const { spec } = await cluster.client.of(workflowRuns).get({ name, namespace: cluster.namespace });
  return { ...retry, inputs: { ...retry?.inputs, ...(await uploads.send(spec, cluster)) } };
}

function resultLine(
  { metadata, spec }: { metadata: { name: string }; spec: WorkflowActionSpec },
  message: string,
): string {
  const summary = message || `${spec.action} requested for WorkflowRun ${spec.workflowRef.name}`;
  return `${printable(summary)} (WorkflowAction ${metadata.name})`;
}

function skipParameters(flags: Flags): WorkflowActionParameters {
  const { job = "", setOutput: outputParameters, message, ignoreCleanup, ignoreContinuation } = flags;
  const settings = withoutUndefined({ outputParameters, message, ignoreCleanup, ignoreContinuation });
  return { skip: { nodeFieldSelector: jobSelector(job), ...settings } };
}

function resumeParameters(flags: Flags): WorkflowActionParameters | undefined {
  const { nodeFieldSelector, setOutput, message, keepGates } = flags;
  if (setOutput !== undefined && nodeFieldSelector === undefined) {
    throw new CliError("--set-output requires --node-field-selector or --gate", {
      advice: "Select the gates whose output you want to set.",
    });
  }

  const requests = keepGates && [];
  const resume = withoutUndefined({ nodeFieldSelector, outputParameters: setOutput, message, requests });
  return Object.keys(resume).length === 0 ? undefined : { resume };
}

function stopParameters({ nodeFieldSelector, message }: Flags): WorkflowActionParameters | undefined {
  if (nodeFieldSelector === undefined && message === undefined) return undefined;
  return { stop: withoutUndefined({ nodeFieldSelector, message }) };
}

function retryParameters(flags: Flags): WorkflowActionParameters | undefined {
  const { nodeFieldSelector, job, allJobs, restartSuccessful } = flags;
  const { failedItems, fromFailedStep, ignoreCleanup, ignoreContinuation, set: inputs } = flags;
  const settings = withoutUndefined({ failedItems, fromFailedStep, ignoreCleanup, ignoreContinuation, inputs });
  if (job !== undefined || allJobs) {
    if ([job, allJobs, nodeFieldSelector].filter((flag) => flag !== undefined).length > 1) {
      throw new CliError("--job, --all-jobs and --node-field-selector cannot be combined", {
        advice: "Specify only one of them.",
      });
    }

    return { retry: { ...rerunParameters(job, fromFailedStep && !restartSuccessful), ...settings } };
  }

  if (restartSuccessful && nodeFieldSelector === undefined) {
    throw new CliError("--restart-successful requires --node-field-selector", {
      advice: "Select the jobs to run again.",
    });
  }

  if (nodeFieldSelector === undefined && Object.keys(settings).length === 0) return undefined;
  return { retry: { ...withoutUndefined({ nodeFieldSelector, restartSuccessful }), ...settings } };
}

/** Parses --job. By default, Commander would keep only the last value of a repeated option. */
function oneJob(id: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError("Specify --job only once.");
  if (id.trim() === "") throw new InvalidArgumentError("Specify the ID of a job.");
  return id;
}
