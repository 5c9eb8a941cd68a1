/**
 * The notice that a Retry or a Skip does not run the current code. The controller writes it, and krt repeats it after a
 * failure.
 */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { carriesDefinitions, isGithubRun, reuseCommand } from "#api/workflows/reuse-command.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { listOf } from "#util/list-of.ts";

interface ContinuedRun {
  readonly run: WorkflowRun;
  /** The Workflows and Actions that differ from the run's snapshot. */
  readonly changedTemplates?: readonly string[] | undefined;
}

const reuseAdvice = "to continue with new code, use";
const newRunAdvice = "start a new run to use the changes";

/** Adds the notice to the description of a Retry or a Skip. */
export function withChangeNotice(description: string, { run, changedTemplates = [] }: ContinuedRun): string {
  const reasons = [...templateReasons(changedTemplates), ...trialReasons(run), ...gitReasons(run)];
  if (reasons.length === 0) return description;

  const command = `krt ${reuseCommand(run)} -n ${run.metadata.namespace}`;
  const advice = isGithubRun(run) ? newRunAdvice : `${reuseAdvice} \`${command}\``;
  return `${description}; ${reasons.join(", and ")} (${advice})`;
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
