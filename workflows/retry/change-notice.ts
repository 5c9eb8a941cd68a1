/**
 * The notice that a Retry or a Skip does not run the current code, or repeats the work of a later run. The controller
 * writes it, and krt repeats the first kind after a failure.
 */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { describeContinuation, hasTakenOver } from "#api/workflows/continuation.ts";
import { carriesDefinitions, isGithubRun, reuseCommand } from "#api/workflows/reuse-command.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { listOf } from "#util/list-of.ts";

interface ContinuedRun {
  readonly run: WorkflowRun;
  /** The Workflows and Actions that differ from the run's snapshot. */
  readonly changedTemplates?: readonly string[] | undefined;
  /** The later run that has reused the run. */
  readonly continuation?: WorkflowRun | undefined;
}

const repeatedWork = "so its work may be done twice";
const reuseAdvice = "to continue with new code, use";
const newRunAdvice = "start a new run to use the changes";

/** Adds the notice to the description of a Retry or a Skip. */
export function withChangeNotice(
  description: string,
  { run, changedTemplates = [], continuation }: ContinuedRun,
): string {
  const start = continuation ? `${description}; ${describeContinuation(continuation)}, ${repeatedWork}` : description;
  const reasons = [...templateReasons(changedTemplates), ...trialReasons(run), ...gitReasons(run)];
  if (reasons.length === 0) return start;

  const notice = `${start}; ${reasons.join(", and ")}`;
  // The advice to reuse the run would also repeat the work.
  if (continuation !== undefined && hasTakenOver(continuation)) return notice;

  const command = `krt ${reuseCommand(run)} -n ${run.metadata.namespace}`;
  const advice = isGithubRun(run) ? newRunAdvice : `${reuseAdvice} \`${command}\``;
  return `${notice} (${advice})`;
}

function templateReasons(changed: readonly string[]): string[] {
  if (changed.length === 0) return [];

  const verb = changed.length === 1 ? "has" : "have";
  return [`${listOf(changed)} ${verb} changed, but the run keeps its original version`];
}

/** Only the author has the current files, so nobody else can know whether they have changed. */
const trialReasons = (run: WorkflowRun): string[] =>
  isTrial(run) && carriesDefinitions(run) ? ["the trial ignores later edits to your files"] : [];

function gitReasons({ status }: WorkflowRun): string[] {
  const movable = (status?.gitSources ?? []).filter(({ git, commit }) => !commit.startsWith(git.commitSHA ?? "HEAD"));
  const commits = new Set(movable.map(({ commit }) => commit.slice(0, 7)));
  if (commits.size === 0) return [];
  return [`the Git source stays at commit ${listOf(commits, 3)}`];
}

const noticePattern = new RegExp(`; ([^;]+) \\((?:${reuseAdvice}|${newRunAdvice}).*`);

/** Returns the notice in the message of a Retry or a Skip, without its advice. */
export const changeNoticeIn = (message: string): string | undefined => noticePattern.exec(message)?.[1];

/** Returns the message of a Retry or a Skip without the advice at its end. */
export const withoutChangeAdvice = (message: string): string => message.replace(noticePattern, "; $1");

const continuationPattern = new RegExp(`; (WorkflowRun [^;]+, ${repeatedWork})`);

/** Separates the notice about a later run from the rest of the message of a Retry or a Skip. */
export const splitContinuationNotice = (message: string): { notice: string | undefined; rest: string } => ({
  notice: continuationPattern.exec(message)?.[1],
  rest: message.replace(continuationPattern, ""),
});
