/** Chooses the one command that ends the summary of a failed run. `describe` lists the alternatives. */
import { isFromArchive, lookupName } from "#api/archive/api.ts";
import { callerOf } from "#api/artifacts/expiry.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Reason } from "#api/status/reasons.ts";
import { describeContinuation, type LaterRun } from "#api/workflows/continuation.ts";
import { isGithubRun } from "#api/workflows/reuse-command.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { findContinuation } from "#clients/find-continuation.ts";
import { printable } from "#sdk/text.ts";
import { failuresOf, hasFailed, wasInterrupted } from "#sdk/workflows/failures.ts";
import type { RunTree } from "#sdk/workflows/watch-run.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { changeNoticeIn } from "#workflows/retry/change-notice.ts";
import { reuseAdvice, reuseCommandLine } from "../reuse/command-line.ts";
import type { ClusterContext } from "./context.ts";
import { clusterWords } from "./options.ts";

/** After these failures, the same code can succeed. */
const transientReasons: readonly (string | undefined)[] = [
  "Stopped",
  "Terminated",
  "ApprovalTimedOut",
  "WorkspaceLost",
  "AttemptLost",
  "PodLost",
  "PodDeleted",
  "PodEvicted",
] satisfies Reason[];

/** @param actionMessage the result of the Retry or Skip that has continued the run */
export async function nextCommand(tree: RunTree, cluster: ClusterContext, actionMessage = ""): Promise<string[]> {
  if (tree.run.status?.phase !== "Failed") return [];

  const { lines, canContinue } = await whereWorkContinues(tree.run, cluster);
  return canContinue ? [...lines, ...howToContinue(tree, cluster, actionMessage)] : lines;
}

function howToContinue({ run, used }: RunTree, cluster: ClusterContext, actionMessage: string): string[] {
  const { status = { phase: "Failed" } } = run;
  const notice = changeNoticeIn(actionMessage);
  if (notice !== undefined) return currentCodeAdvice(run, notice, cluster);

  const retry = commandLine(["retry", lookupName(run)], cluster);
  // Items fail as often for an outage as for a bug, and each command keeps the successful items in only one case.
  if (hasFailedItems(run))
    return ["To run only the failed items again, use:", `${retry} --failed-items`, ...reuseAdvice(run, cluster)];

  const failures = failuresOf(run, used);
  if (failures.length === 0 && !wasInterrupted(status)) return reuseAdvice(run, cluster);

  if (wasRejected({ run, used })) return approvalAdvice(run, cluster);

  // A Retry would fail in the same way.
  if (failures.some(({ reason }) => reason === "EnvironmentNotAllowed")) return [];

  const needsFix = status.reason === "TimedOut" || failures.some(({ reason }) => !transientReasons.includes(reason));
  const afterFix = needsFix ? reuseAdvice(run, cluster) : [];
  return afterFix.length > 0 ? afterFix : ["To run the unfinished jobs again, use:", retry];
}

/** Whether rejected gates are the only failures of a run, so that there is no error to fix. */
export function wasRejected({ run, used }: RunTree): boolean {
  const failures = failuresOf(run, used);
  return failures.length > 0 && failures.every(({ reason }) => reason === "GateStopped");
}

export const approvalAdvice = (run: WorkflowRun, cluster: ClusterContext): string[] => [
  "To ask for approval again, use:",
  commandLine(["retry", lookupName(run)], cluster),
];

interface OtherRun {
  /** Names the run that has called or continued this run. */
  readonly lines: string[];
  /** False if this run cannot be continued, or if another run has taken over its work. */
  readonly canContinue: boolean;
}

export async function whereWorkContinues(run: WorkflowRun, cluster: ClusterContext): Promise<OtherRun> {
  const show = (text: string, name: string): string[] => [
    `${text}. To see it, use:`,
    commandLine(["get", name], cluster),
  ];
  const showLater = (later: LaterRun): string[] =>
    later.recordedIn ? [`${describeContinuation(later)}.`] : show(describeContinuation(later), lookupName(later));

  const caller = callerOf(run);
  if (caller !== undefined) {
    const name = isFromArchive(run) ? caller.uid : caller.name;
    return { lines: show(`This run is a job of WorkflowRun ${caller.name}`, name), canContinue: false };
  }

  const continuation = await findContinuation(run, cluster.client);
  const lines = continuation ? showLater(continuation) : [];
  // Only a regular run can still reuse a run that a trial has continued.
  if (continuation !== undefined && (isTrial(run) || !isTrial(continuation))) return { lines, canContinue: false };

  // The run's message names the newer run of its concurrency group, which a Retry would displace in turn.
  const { reason, message = "" } = run.status ?? {};
  const isSuperseded = reason === "Stopped" && message.startsWith("superseded by ");
  return { lines, canContinue: !isSuperseded };
}

/** Repeats the notice about old code, which has scrolled away by now. */
function currentCodeAdvice(run: WorkflowRun, notice: string, cluster: ClusterContext): string[] {
  const hint = `Hint: ${printable(notice)}.`;
  if (isGithubRun(run)) return [hint, "To use the changes, start a new run."];
  return [hint, "To continue with the current code, use:", `  ${reuseCommandLine(run, cluster)}`];
}

/** A plain Retry runs all items again. An archived run has no Batch to continue. */
const hasFailedItems = (run: WorkflowRun): boolean =>
  !isFromArchive(run) &&
  Object.values(run.status?.jobs ?? {}).some(
    (job) => job.batchName !== undefined && hasFailed(job) && Number(job.outputs?.failed) > 0,
  );

function commandLine(words: readonly string[], { env, flags = {}, namespace }: ClusterContext): string {
  const quoted = [...words, ...clusterWords(flags, namespace)].map(shellArgument);
  return printable(`  ${env.invokedAs} workflow ${quoted.join(" ")}`);
}
