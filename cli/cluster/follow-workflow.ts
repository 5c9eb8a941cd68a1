import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isComparison } from "#api/workflows/shown-jobs.ts";
import { DeletedError } from "#kube/watch-object.ts";
import type { SharedWait } from "#sdk/logs/await-agent.ts";
import { fromStart, type LogItem } from "#sdk/logs/logs.ts";
import { stopWorkflowRun } from "#sdk/workflows/action-request.ts";
import { readFamily } from "#sdk/workflows/family.ts";
import { followSteps } from "#sdk/workflows/follow-steps.ts";
import { type StepRun, stepRuns } from "#sdk/workflows/step-runs.ts";
import { type RunTree, watchWorkflowRun } from "#sdk/workflows/watch-run.ts";
import { errorMessage } from "#util/error-message.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { Display } from "../progress/display.ts";
import { LiveDisplay } from "../progress/live.ts";
import { recordText } from "../progress/log-line.ts";
import { PlainDisplay } from "../progress/plain.ts";
import { stuckJobs, stuckLines, stuckParagraph } from "../progress/stuck.ts";
import type { Wait } from "../progress/view.ts";
import { blockingWaits } from "../progress/waits.ts";
import { outdatedLines, planLines } from "../reuse/plan-lines.ts";
import { summaryLines } from "../summary/summary.ts";
import type { ClusterContext } from "./context.ts";
import { clusterError } from "./errors.ts";
import { type InterruptAction, onInterrupt } from "./interrupt.ts";
import { nextCommand } from "./next-command.ts";
import { isMissing, readLog } from "./run-logs.ts";
import { readFailureLines } from "./workflow-failures.ts";
import { gateAnnouncer } from "./workflow-gates.ts";

/** The state of a run before a Retry. */
export interface EarlierWork extends RunTree {
  /** The Runs of the steps of all earlier attempts. */
  readonly runNames: ReadonlySet<string>;
  /** The result of the Retry or Skip, once it is known. */
  readonly actionMessage?: string | undefined;
}

/**
 * Shows the progress of a WorkflowRun until it finishes: as a live tree on a terminal, and as plain lines otherwise.
 *
 * @param output whether to also show the output of the steps
 * @param mayStop whether Ctrl-C offers to stop the run; otherwise Ctrl-C only stops watching
 * @param earlier work whose progress and output are not shown again
 * @returns 0 if the run succeeded, 1 if it failed, and 130 after Ctrl-C
 */
export async function followWorkflowRun(
  name: string,
  output: boolean,
  mayStop: boolean,
  cluster: ClusterContext,
  earlier?: EarlierWork,
): Promise<ExitCode> {
  const { env, client, namespace } = cluster;
  const { clock, out } = env;
  const run = await client.of(workflowRuns).get({ name, namespace });
  const order = await readJobOrder(run, cluster);
  const known = earlier && { workflowRuns: [earlier.run], used: earlier.used, runs: [], waits: [] };
  const display = out.isTerminal ? new LiveDisplay(out, clock, () => order) : new PlainDisplay(out, clock, known);
  const abortController = new AbortController();
  const { signal } = abortController;
  const announceGates = gateAnnouncer((text) => signal.aborted || display.note(text), cluster);
  // A Retry does not follow the plan of the first attempt.
  let hasShownPlan = earlier !== undefined;
  let latest = run;
  let stuck: readonly Wait[] = [];
  const onChange = ({ run, used }: RunTree) => {
    latest = run;
    // Stopping a run replaces the messages of its jobs, so the summary needs the earlier messages.
    if (run.status?.shutdown === undefined)
      stuck = hasEnded(run.status?.phase) ? [] : stuckJobs({ workflowRuns: [run], used, runs: [] });
    if (!hasShownPlan && run.status?.reuse?.jobs !== undefined) {
      hasShownPlan = true;
      for (const line of planLines(run, cluster, { isBrief: true })) display.note(line);
    }

    // A called run arrives after its caller. Without its earlier state, plain output would repeat its old events.
    const called = earlier === undefined || out.isTerminal ? used : new Map([...earlier.used, ...used]);
    // The tree already shows what the run is waiting for.
    display.update({ workflowRuns: [run], used: called, runs: [], waits: out.isTerminal ? [] : blockingWaits(run) });
    announceGates({ run, used });
  };

  const unsubscribe = mayStop
    ? onInterrupt(stopAction(name, display, cluster), cluster, abortController)
    : forwardAbort(env.interrupted, abortController);
  let runTree: RunTree | undefined;
  try {
    if (output) {
      const { steps: startedSteps } = stepRuns(run, await readFamily(run, cluster));
      const logContext = { ...cluster, timedOutRuntimes: new Set<string>() };
      const show = async (step: StepRun) => {
        // The plan already reports the comparison, and a kept job has printed its output in an earlier run.
        const isOld = earlier?.runNames.has(step.runName) || step.origin !== undefined;
        if (!isOld && !isComparison(step.job, latest.status)) await showStep(step, display, logContext, signal);
      };

      runTree = await followSteps(run, { startedSteps, show, onChange, signal }, cluster);
    } else {
      runTree = await watchWorkflowRun(run, { onChange, signal }, cluster);
      if (runTree !== undefined) onChange(runTree);
    }
  } catch (error) {
    if (!(error instanceof DeletedError)) throw error;
    throw new CliError(error.message, { exitCode: exitCodes.failed, advice: "A deleted WorkflowRun has no result." });
  } finally {
    unsubscribe();
    abortController.abort();
    display.end();
  }

  if (runTree === undefined) {
    if (out.isTerminal) for (const line of stuckParagraph(stuckLines(stuck), out)) out.write(`${line}\n`);

    env.err.write(
      `WorkflowRun ${name} continues in the background. To watch it, run \`${env.invokedAs} workflow watch ${name}\`.\n`,
    );
    return exitCodes.interrupted;
  }

  const { run: finishedRun, used } = runTree;
  const hasSucceeded = finishedRun.status?.phase === "Succeeded";
  const explanation =
    hasSucceeded || env.interrupted.aborted
      ? { failures: [] }
      : {
          failures: await readFailureLines(runTree, cluster),
          nextCommand: await nextCommand(runTree, cluster, earlier?.actionMessage),
        };

  const view = { workflowRuns: [finishedRun], used, runs: [], waits: [] };
  const lines = summaryLines(
    view,
    { ...explanation, stuck, warnings: outdatedLines(finishedRun) },
    { now: clock.now(), out, orderOf: () => order },
  );
  out.write(`\n${lines.join("\n")}\n`);
  if (hasSucceeded) return exitCodes.succeeded;
  return env.interrupted.aborted ? exitCodes.interrupted : exitCodes.failed;
}

const stopAction = (name: string, display: Display, cluster: ClusterContext): InterruptAction => ({
  subject: `WorkflowRun ${name}`,
  verb: ["Stop", "Stopping"],
  end: () => stopWorkflowRun(name, "krt was interrupted while it followed the run", cluster, { wait: false }),
  onPrompt: (isOpen) => display.hold(isOpen),
});

function forwardAbort(interrupted: AbortSignal, abortController: AbortController): () => void {
  const abort = () => abortController.abort();
  interrupted.addEventListener("abort", abort, { once: true });
  if (interrupted.aborted) abort();
  return () => interrupted.removeEventListener("abort", abort);
}

/** Returns the jobs in dependency order, or undefined if the Workflow cannot be read. */
export async function readJobOrder(
  run: WorkflowRun,
  { client, namespace }: ClusterContext,
): Promise<readonly string[] | undefined> {
  const { listedJobs } = await import("#workflows/git/listed-jobs.ts");
  const { jobOrder } = await import("#workflows/plain/jobs.ts");
  const { submittedWorkflow } = await import("#sdk/workflows/submitted-workflow.ts");
  const { jobs, workflowRef } = run.spec;
  const read = async (): Promise<Record<string, JobSpec> | undefined> => {
    if (jobs !== undefined || workflowRef === undefined) return jobs;

    const { name } = workflowRef;
    const submitted = await submittedWorkflow(client, run);
    return listedJobs(submitted ?? (await client.of(workflows).get({ name, namespace })).spec);
  };

  const found = await read().catch(() => undefined);
  return found && jobOrder(found);
}

/** Shows a step's output from the beginning. */
async function showStep(
  step: StepRun,
  display: Display,
  cluster: ClusterContext & SharedWait,
  signal: AbortSignal,
): Promise<void> {
  const { runName, label, earlier, unconfirmed } = step;
  try {
    const options = { follow: !earlier, cursor: fromStart, retryOpen: true };
    for await (const items of await readLog(runName, options, cluster, signal)) {
      for (const item of items) display.log({ label, stream: item.stream, text: textOf(item) });
    }
  } catch (thrown) {
    if (signal.aborted || (unconfirmed && isMissing(thrown))) return;

    const error = await clusterError(thrown, cluster);
    display.note(`Cannot show the output of ${label}: ${errorMessage(error)}`);
  }
}

const textOf = (item: LogItem): string => recordText({ ...item, run: "", seq: item.seq ?? 1 });
