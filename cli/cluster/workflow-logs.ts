import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { describeLostLog } from "#api/workflows/reuse.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { DeletedError } from "#kube/watch-object.ts";
import type { SharedWait } from "#sdk/logs/await-agent.ts";
import type { LogItem, RunLogOptions } from "#sdk/logs/logs.ts";
import { openAhead } from "#sdk/open-ahead.ts";
import { type Paint, paint } from "#sdk/text.ts";
import { readFamily } from "#sdk/workflows/family.ts";
import { type FollowSteps, followSteps } from "#sdk/workflows/follow-steps.ts";
import { failedSteps, type StepRun, type StepRuns, stepRuns } from "#sdk/workflows/step-runs.ts";
import { childrenOf } from "#sdk/workflows/used-runs-watch.ts";
import { readErrorLines } from "../batches/errors.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { recordText, separator, terminalText } from "../progress/log-line.ts";
import type { ClusterContext } from "./context.ts";
import { clusterError } from "./errors.ts";
import { readJobOrder } from "./follow-workflow.ts";
import { printError } from "./for-each-name.ts";
import { LogGoneError } from "./log-errors.ts";
import { isMissing, readLog } from "./run-logs.ts";
import { wholeLines } from "./whole-lines.ts";

/** Labels cycle through these colors, to distinguish steps that print at the same time. */
const colors: readonly Paint[] = ["cyan", "yellow", "green", "magenta", "blue"];

/**
 * Shows the output of a WorkflowRun's steps, and prefixes each line with its job and step. Steps appear in job and
 * attempt order. When following, lines appear as they are printed, after the output of the job's earlier attempts.
 *
 * @param options log options, in which `attempt` selects the job attempt
 * @returns 1 when the output of a step cannot be shown
 */
export async function showWorkflowLogs(
  name: string,
  { attempt, ...options }: RunLogOptions,
  {
    timestamps,
    job,
    failed,
  }: { readonly timestamps: boolean; readonly job?: string | undefined; readonly failed?: true | undefined },
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { client, namespace } = cluster;
  const run = await client.of(workflowRuns).get({ name, namespace });
  if (run.status?.jobDetails !== undefined) {
    throw new CliError(`cannot find the steps of WorkflowRun ${name}, because only a summary of its jobs is left`, {
      exitCode: exitCodes.failed,
      advice: `To find the Runs of its steps, run \`${cluster.env.invokedAs} list -n ${namespace} --selector ${childrenOf(run)}\`.`,
    });
  }

  // A finished run or job is shown in order, even with --follow.
  const until = (current: WorkflowRun) => job !== undefined && hasJobEnded(current, job, attempt);
  const follow = options.follow === true && !hasEnded(run.status?.phase) && !until(run);
  const ids = Object.keys(run.status?.jobs ?? {});
  if (job !== undefined && ids.length > 0 && !ids.includes(job)) {
    throw new CliError(`WorkflowRun ${name} has no job named "${job}"`, {
      advice: suggestion(job, ids) ?? `Available jobs: ${ids.filter((id) => !id.includes(".")).join(", ")}.`,
    });
  }

  const startedSteps = await readSteps(run, cluster);
  const steps = ofAttempt(startedSteps.steps, attempt);
  const hasFailed = ({ earlier, kept, runName }: StepRun) =>
    !earlier || kept ? startedSteps.failed.has(runName) : attempt !== undefined && startedSteps.failedRuns.has(runName);
  // A followed status names kept steps as if they belonged to the current attempt.
  const keptAttempts = new Map(startedSteps.steps.flatMap((step) => (step.kept ? [[step.runName, step.attempt]] : [])));
  const isOfAttempt = ({ runName }: StepRun) =>
    attempt === undefined || (keptAttempts.get(runName) ?? attempt) === attempt;
  const isWanted = (step: StepRun) => isOfJob(step.job, job) && isOfAttempt(step) && (!failed || hasFailed(step));
  const batchJobs = Object.entries(run.status?.jobs ?? {}).filter(
    ([id, { batchName, phase }]) => batchName !== undefined && isOfJob(id, job) && (!failed || phase === "Failed"),
  );
  for (const [id, { batchName }] of batchJobs) {
    const command = `${cluster.env.invokedAs} batch results ${batchName} -n ${namespace}${failed ? " --failed" : ""}`;
    cluster.env.err.write(`krt: job ${id} is a Batch; to see its output, run \`${command}\`\n`);
  }

  // A followed run can still start the attempt.
  const missingAttempt = follow ? undefined : describeMissingAttempt(run, startedSteps.steps, { job, attempt });
  const lacksFailures = failed && batchJobs.length === 0 && !steps.some(isWanted);
  if (missingAttempt || lacksFailures) cluster.env.err.write(`krt: ${missingAttempt ?? "no failed step has a log"}\n`);

  const printer = new Printer({ ...options, follow }, { timestamps, isWanted }, cluster);
  if (attempt === undefined) reportMissing(run, startedSteps, cluster);

  const lostCalls = startedSteps.missingCalls.filter((call) => !failed && isOfJob(call.job, job));
  for (const call of lostCalls) printer.reportLost(call.job, call.origin);
  if (follow) await followStepLogs(run, { startedSteps: steps, attempt, until }, printer, cluster);
  else await printer.showInOrder(steps);

  printer.reportDeleted();
  // The jobs may have failed while their logs were followed.
  const latest = follow ? await ignoreNotFound(client.of(workflowRuns).get({ name, namespace })) : run;
  for (const [id, { batchName, phase }] of Object.entries(latest?.status?.jobs ?? {})) {
    const isSelected = isOfJob(id, job) && attempt === undefined;
    const lines = batchName && phase === "Failed" && isSelected ? await readErrorLines(batchName, cluster) : [];
    if (lines.length > 0) cluster.env.out.write(`Failed items of job ${id}:\n${lines.join("\n")}\n`);
  }

  return printer.code;
}

/** Whether an ID is the selected job or one of its instances. */
const isOfJob = (id: string, job: string | undefined): boolean => job === undefined || `${id}.`.startsWith(`${job}.`);

/** Returns undefined if a selected job has reached the attempt. */
function describeMissingAttempt(
  { metadata, status }: WorkflowRun,
  steps: readonly StepRun[],
  { job, attempt = 1 }: { readonly job: string | undefined; readonly attempt: number | undefined },
): string | undefined {
  // Only the steps record the attempts of matrix instances that a Retry has removed.
  const jobs = Object.entries(status?.jobs ?? {}).map(([id, each]) => ({ job: id, attempt: each.attempt ?? 1 }));
  const selected = [...jobs, ...steps].filter((each) => isOfJob(each.job, job));
  const latest = selected.reduce((highest, each) => Math.max(highest, each.attempt), 1);
  if (attempt <= latest) return undefined;

  const subject = job === undefined ? `WorkflowRun ${metadata.name}` : `job ${job}`;
  return `attempt ${attempt} of ${subject} does not exist; the latest attempt is ${latest}`;
}

/** A Retry can still start a later attempt of a job that has ended. */
function hasJobEnded({ status }: WorkflowRun, id: string, wantedAttempt = 1): boolean {
  const { phase, attempt = 1 } = status?.jobs?.[id] ?? {};
  return hasEnded(phase) && attempt >= wantedAttempt;
}

const ofAttempt = (steps: readonly StepRun[], attempt: number | undefined): readonly StepRun[] =>
  attempt === undefined ? steps : steps.filter((step) => step.attempt === attempt);

interface Steps extends StepRuns {
  /** The kinds that the caller cannot list. Some steps may be missing as a result. */
  readonly hidden: readonly string[];
  readonly failed: ReturnType<typeof failedSteps>;
  /** The names of the failed Runs. The status of a job has only the steps of its latest attempt. */
  readonly failedRuns: ReadonlySet<string>;
}

async function readSteps(run: WorkflowRun, cluster: ClusterContext): Promise<Steps> {
  const [order, family] = await Promise.all([readJobOrder(run, cluster), readFamily(run, cluster)]);
  const failedRuns = family.runs.filter(({ status }) => status?.phase === "Failed" || status?.phase === "Timeout");
  return {
    ...stepRuns(run, family, order),
    hidden: family.hidden,
    failed: failedSteps([run, ...family.workflowRuns]),
    failedRuns: new Set(failedRuns.map(({ metadata }) => metadata.name)),
  };
}

/** What is missing when the user does not have permission to list a kind. */
const hiddenDescriptions: Readonly<Record<string, string>> = {
  runs: "the output of earlier attempts",
  workflowruns: "the output of called Workflows",
};

/**
 * Reports missing output. Without permission to list a kind, krt cannot know whether its objects were deleted. The
 * status of an earlier attempt also does not show whether it had any Runs.
 */
function reportMissing(
  { status }: WorkflowRun,
  { missingAttempts, hidden }: Steps,
  { env, namespace }: ClusterContext,
): void {
  for (const plural of hidden) {
    env.err.write(
      `krt: you do not have permission to list ${plural} in namespace ${namespace}, so ${hiddenDescriptions[plural]} is not shown\n`,
    );
  }

  if (hidden.length > 0 || missingAttempts.length === 0) return;

  const archived = status?.restoredFrom?.uid;
  env.err.write(
    archived === undefined
      ? `krt: found no Runs of ${missingAttempts.join(", ")}; they were deleted, or no script ran\n`
      : `krt: to see the output of ${missingAttempts.join(", ")}, run \`${env.invokedAs} logs workflowrun/${archived} -n ${namespace}\`\n`,
  );
}

async function followStepLogs(
  run: WorkflowRun,
  selection: Pick<FollowSteps, "startedSteps" | "attempt" | "until">,
  printer: Printer,
  cluster: ClusterContext,
): Promise<void> {
  const show = (step: StepRun) => printer.show(step);
  const options = {
    ...selection,
    show,
    onCaughtUp: () => printer.reportDeleted(),
    signal: cluster.env.interrupted,
  };
  try {
    await followSteps(run, options, cluster);
  } catch (error) {
    if (!(error instanceof DeletedError)) throw error;
    throw new CliError(error.message, {
      exitCode: exitCodes.failed,
      advice: "The logs of a deleted WorkflowRun are not available.",
    });
  }
}

interface PrinterSettings {
  readonly timestamps: boolean;
  isWanted(step: StepRun): boolean;
}

/** Writes several logs without interleaving them within a line. */
class Printer {
  code: ExitCode = exitCodes.succeeded;
  readonly #options: RunLogOptions;
  readonly #settings: PrinterSettings;
  readonly #cluster: ClusterContext & SharedWait;
  readonly #deletedLogs: { readonly label: string; readonly pod: string; readonly advice: string }[] = [];
  #printedCount = 0;

  constructor(options: RunLogOptions, settings: PrinterSettings, cluster: ClusterContext) {
    this.#options = options;
    this.#settings = settings;
    this.#cluster = { ...cluster, timedOutRuntimes: new Set() };
  }

  async show(step: StepRun): Promise<void> {
    if (this.#settings.isWanted(step)) await this.#print(step, this.#open(step, this.#cluster.env.interrupted));
  }

  async showInOrder(steps: readonly StepRun[]): Promise<void> {
    const wanted = steps.filter(this.#settings.isWanted);
    const open = (step: StepRun, signal: AbortSignal) => this.#open(step, signal);
    for (const [step, log] of openAhead(wanted, open, this.#cluster.env.interrupted)) await this.#print(step, log);
  }

  /** An earlier attempt has finished, so there is nothing to follow. */
  #optionsOf({ earlier }: StepRun): RunLogOptions {
    return earlier ? { ...this.#options, follow: false } : { ...this.#options, retryOpen: true };
  }

  #open(step: StepRun, signal: AbortSignal): ReturnType<typeof readLog> {
    return readLog(step.runName, this.#optionsOf(step), this.#cluster, signal);
  }

  async #print(step: StepRun, log: ReturnType<typeof readLog>): Promise<void> {
    const { label } = step;
    const { env } = this.#cluster;
    const options = this.#optionsOf(step);
    const color = colors[this.#printedCount++ % colors.length] ?? "cyan";
    try {
      const batches = await log;
      // A followed log shows the start of a line without waiting for its end.
      for await (const items of options.follow ? batches : wholeLines(batches)) {
        if (env.interrupted.aborted) return;

        for (const item of items) this.#write(item, label, color);
      }
    } catch (thrown) {
      if (env.interrupted.aborted) return;
      if (step.unconfirmed && isMissing(thrown)) return;
      if (step.origin !== undefined && isMissing(thrown)) return this.reportLost(label, step.origin);

      const error = await clusterError(thrown, this.#cluster);
      if (!(error instanceof CliError)) throw error;

      this.code = exitCodes.failed;
      if (error instanceof LogGoneError && !options.follow) {
        this.#deletedLogs.push({ label, pod: error.pod, advice: error.storageAdvice });
        return;
      }

      printError(env, new CliError(`cannot show the output of ${label}: ${error.message}`));
    }
  }

  /** Reports the log of an adopted job, which was deleted with the run in which the job ran. */
  reportLost(label: string, origin: string): void {
    this.code = exitCodes.failed;
    printError(this.#cluster.env, new CliError(`cannot show the output of ${label}: ${describeLostLog(origin)}`));
  }

  /** Reports, in one line, the logs that were deleted with their Pods. */
  reportDeleted(): void {
    const deletedLogs = this.#deletedLogs.splice(0);
    if (deletedLogs.length === 0) return;

    const labels = new Set(deletedLogs.map(({ label }) => label));
    const pods = new Set(deletedLogs.map(({ pod }) => pod));
    const message = `found no stored log for ${[...labels].join(", ")}, and ${[...pods].join(", ")} ${pods.size === 1 ? "was" : "were"} deleted`;
    const advice = [...new Set(deletedLogs.map((log) => log.advice))].join(" ");
    printError(this.#cluster.env, new CliError(message, { advice }));
  }

  #write(item: LogItem, label: string, color: Paint): void {
    const { out, err } = this.#cluster.env;
    const output = item.stream === "stdout" ? out : err;
    const before = `${label}${separator(item.stream)}`;
    const time = this.#settings.timestamps ? `${item.time} ` : "";
    const text = terminalText(recordText({ ...item, run: "", seq: item.seq ?? 1 }), output.color);
    output.write(Buffer.from(`${output.color ? paint(before, color) : before}${time}${text}\n`));
  }
}
