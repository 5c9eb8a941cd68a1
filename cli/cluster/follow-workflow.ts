import { errorMessage } from "#api/error-message.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { fromStart, type LogItem } from "#sdk/logs/logs.ts";
import { stopWorkflowRun } from "#sdk/workflows/action-request.ts";
import { readFamily } from "#sdk/workflows/family.ts";
import { followSteps } from "#sdk/workflows/follow-steps.ts";
import { failedSteps, type StepRun, stepRuns } from "#sdk/workflows/step-runs.ts";
import { renderTree } from "#sdk/workflows/tree.ts";
import { type WholeRun, watchWorkflowRun } from "#sdk/workflows/watch-run.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { Display } from "../progress/display.ts";
import { LiveDisplay } from "../progress/live.ts";
import { recordText } from "../progress/log-line.ts";
import { PlainDisplay } from "../progress/plain.ts";
import { tailLines, unquoted } from "../progress/tails.ts";
import { lacksOf } from "../progress/waits.ts";
import { clusterError } from "./errors.ts";
import { type Ending, onInterrupt } from "./interrupt.ts";
import { isMissing, readLog } from "./run-logs.ts";
import type { Session } from "./session.ts";

/**
 * Shows how a WorkflowRun goes on until it has ended: as a tree that is drawn in place on a terminal, as lines elsewhere.
 *
 * @param output whether the output of its steps is shown, too
 * @param mayStop whether Ctrl-C asks about stopping it; otherwise it only ends the watching
 * @returns 0 when it succeeded, 1 when it failed, 130 when Ctrl-C has ended it or the watching
 */
export async function followWorkflowRun(
  name: string,
  output: boolean,
  mayStop: boolean,
  session: Session,
): Promise<ExitCode> {
  const { env, client, namespace } = session;
  const { clock, out } = env;
  const run = await client.of(workflowRuns).get({ name, namespace });
  const order = await orderOf(run, session);
  const display = out.isTerminal ? new LiveDisplay(out, clock, () => order) : new PlainDisplay(out, clock);
  // A tree has what it lacks already.
  const onChange = ({ run, used }: WholeRun) =>
    display.update({ workflowRuns: [run], used, runs: [], waits: out.isTerminal ? [] : lacksOf(run) });
  const leaving = new AbortController();
  const { signal } = leaving;
  const forget = mayStop
    ? onInterrupt(stopping(name, display, session), session, leaving)
    : leaveAt(env.interrupted, leaving);
  let whole: WholeRun | undefined;
  try {
    if (output) {
      const { steps: begun } = stepRuns(run, await readFamily(run, session));
      const show = (step: StepRun) => showStep(step, display, session, signal);
      whole = await followSteps(run, { begun, show, onChange, signal }, session);
    } else {
      whole = await watchWorkflowRun(run, { onChange, signal }, session);
      if (whole !== undefined) onChange(whole);
    }
  } catch (error) {
    if (!(error instanceof DeletedError)) throw error;
    throw new CliError(error.message, { exitCode: exitCodes.failed, advice: "A deleted WorkflowRun has no result." });
  } finally {
    forget();
    leaving.abort();
    display.end();
  }
  if (whole === undefined) {
    env.err.write(
      `WorkflowRun ${name} continues in the background. To watch it, run \`${env.invokedAs} workflow watch ${name}\`.\n`,
    );
    return exitCodes.interrupted;
  }
  const { run: ended, used } = whole;
  const height = out.isTerminal && { height: out.rows() };
  const lines = renderTree(ended, { now: clock.now(), color: out.color, used, ...height, ...(order && { order }) });
  out.write(`${out.isTerminal ? "" : "\n"}${lines.map((line) => `${line}\n`).join("")}`);
  if (ended.status?.phase === "Succeeded") return exitCodes.succeeded;
  if (!env.interrupted.aborted) out.write((await failedOutput(ended, session)).map((line) => `${line}\n`).join(""));
  return env.interrupted.aborted ? exitCodes.interrupted : exitCodes.failed;
}

/** Of so many steps that failed the last lines are shown; `krt logs --failed` has all. */
const maxFailed = 5;

/** What the steps that failed printed last, as far as it can be read and the tree has not quoted it. */
async function failedOutput(run: WorkflowRun, session: Session): Promise<string[]> {
  const family = await readFamily(run, session);
  const failed = failedSteps([run, ...family.workflowRuns]);
  const steps = stepRuns(run, family).steps.filter(({ runName, earlier }) => failed.has(runName) && !earlier);
  const read = steps.slice(0, maxFailed).map(async ({ runName, path }) => {
    const batches = await Array.fromAsync(await readLog(runName, { tailLines }, session, session.env.interrupted));
    const lines = unquoted(batches.flat().map(textOf), failed.get(runName) ?? "");
    return lines.length === 0 ? [] : ["", `${path.join("/")} failed`, ...lines];
  });
  return (await Promise.all(read.map((reading) => reading.catch(() => [])))).flat();
}

const stopping = (name: string, display: Display, session: Session): Ending => ({
  what: `WorkflowRun ${name}`,
  verb: ["Stop", "Stopping"],
  end: () => stopWorkflowRun(name, "Ctrl-C", session, { wait: false }),
  asking: (begins) => display.hold(begins),
});

function leaveAt(interrupted: AbortSignal, leaving: AbortController): () => void {
  const leave = () => leaving.abort();
  interrupted.addEventListener("abort", leave, { once: true });
  if (interrupted.aborted) leave();
  return () => interrupted.removeEventListener("abort", leave);
}

/** The order of the jobs as the graph has it; undefined where the templates cannot be read. */
export async function orderOf(
  run: WorkflowRun,
  { client, namespace }: Session,
): Promise<readonly string[] | undefined> {
  const { jobOrder } = await import("#workflows/plain/jobs.ts");
  const { jobs, workflowRef } = run.spec;
  const read = async (): Promise<Record<string, JobSpec> | undefined> => {
    if (jobs !== undefined || workflowRef === undefined) return jobs;
    return (await client.of(workflows).get({ name: workflowRef.name, namespace })).spec.jobs;
  };
  const found = await read().catch(() => undefined);
  return found && jobOrder(found);
}

/** The output of a step from its beginning. */
async function showStep(step: StepRun, display: Display, session: Session, signal: AbortSignal): Promise<void> {
  const { runName, path, earlier, unconfirmed } = step;
  const label = path.join("/");
  try {
    for await (const items of await readLog(runName, { follow: !earlier, cursor: fromStart }, session, signal)) {
      for (const item of items) display.log({ label, stream: item.stream, text: textOf(item) });
    }
  } catch (thrown) {
    if (signal.aborted || (unconfirmed && isMissing(thrown))) return;
    const error = await clusterError(thrown, session);
    display.note(`Cannot show the output of ${label}: ${errorMessage(error)}`);
  }
}

const textOf = (item: LogItem): string => recordText({ ...item, run: "", seq: item.seq ?? 1 });
