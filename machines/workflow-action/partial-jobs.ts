/**
 * The rules for keeping the finished work of a job that did not succeed. Each rule returns why the work cannot be kept.
 */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { listOf } from "#util/list-of.ts";

export interface WorkspaceFacts {
  readonly mode: PersistentWorkspace["spec"]["mode"];
  readonly phase: NonNullable<PersistentWorkspace["status"]>["phase"] | undefined;
  /** No step has started in the workspace, so the next Run gives it a Pod. */
  readonly awaitsFirstRun?: boolean;
  /** Why the last save has failed. */
  readonly saveError?: string;
}

/** Where a job uses `run.attempt` or `job.attempt`. */
export interface AttemptUse {
  readonly finishedStep?: string | undefined;
  /** A remaining step or an output of the job uses it. */
  readonly isUsedLater: boolean;
}

interface StepFacts {
  /** Absent if the workspace is deleted. */
  readonly workspace?: WorkspaceFacts | undefined;
  /** The files are in the artifact store, or their terminating Pod is still saving them. */
  readonly isSaved?: boolean;
  /** An unfinished session in the workspace. */
  readonly openSession?: string | undefined;
  readonly hasServices: boolean;
  readonly isGithubJob: boolean;
  readonly attemptUse: AttemptUse;
  /** The steps that ran after the failed step. */
  readonly laterSteps: readonly string[];
  /** The last finished step of a job or an Action that was stopped or timed out, if its `if` has a status function. */
  readonly conditionalStep?: string | undefined;
}

interface CallFacts {
  /** The child run exists, has ended, and has the statuses of its jobs. */
  readonly hasResults: boolean;
  readonly passesRunAttempt: boolean;
}

/** A reopened job or instance that did part of its work, either in steps or in a called Workflow. */
export interface PartialJob {
  readonly id: string;
  /** The jobs that called its Workflow, outermost first. */
  readonly callers: readonly string[];
  readonly hasChangedInputs: boolean;
  /** A dependency that is in the retry set. */
  readonly reopenedNeed?: string | undefined;
  readonly isWholeMatrixReopened: boolean;
  /** The instance did its work under another index, by which its workspace and its child run find their job. */
  readonly hasMoved?: boolean;
  /** A job that has run after this job, and names it in `undoes`. */
  readonly undoneBy?: string | undefined;
  /** A job that has run after this job, has a status function in its `if`, and has no `undoes`. */
  readonly cleanupJob?: string | undefined;
  readonly steps?: StepFacts;
  readonly call?: CallFacts;
}

type Rule = (job: PartialJob, ignoreCleanup?: boolean) => string | undefined;

const changedValue: Rule = ({ hasChangedInputs, steps, call }) => {
  if (hasChangedInputs) return "the Retry changes an input";

  const { finishedStep, isUsedLater } = steps?.attemptUse ?? {};
  if (finishedStep !== undefined && isUsedLater)
    return `step "${finishedStep}" used run.attempt or job.attempt, and the rest of the job would get another value`;
  return call?.passesRunAttempt ? "it passes run.attempt to its Workflow" : undefined;
};

const outdatedWork: Rule = ({ reopenedNeed, isWholeMatrixReopened, undoneBy }) => {
  if (undoneBy !== undefined) return `job "${undoneBy}" has undone it`;
  if (reopenedNeed !== undefined) return `it needs job "${reopenedNeed}", which runs again`;
  return isWholeMatrixReopened ? "its whole matrix runs again" : undefined;
};

/** Advises `ignoreCleanup` only if the job could then continue. */
function overrideAdvice(job: PartialJob): string {
  const obstacle = uncertainCondition(job) ?? lostWork(job);
  return obstacle ? `also, ${obstacle}` : "if nothing was undone, set ignoreCleanup (--ignore-cleanup)";
}

const cleanupStep: Rule = (job, ignoreCleanup) => {
  const { steps } = job;
  if (!steps?.laterSteps.length) return undefined;

  // `ignoreCleanup` accepts all of this work, so the user must see all of it.
  const work = steps.laterSteps.map((name) => `step "${name}"`);
  if (job.cleanupJob !== undefined) work.push(`job "${job.cleanupJob}"`);

  const explanation = `${listOf(work, 10)} ran after it, and may have undone earlier steps`;
  // The last steps of a GitHub job always remove what its actions have set up.
  if (steps.isGithubJob) return explanation;
  return ignoreCleanup ? undefined : `${explanation}; ${overrideAdvice(job)}`;
};

const cleanupJob: Rule = (job, ignoreCleanup) => {
  if (job.cleanupJob === undefined || ignoreCleanup) return undefined;
  return `the cleanup job "${job.cleanupJob}" has run, and may have undone earlier steps; ${overrideAdvice(job)}`;
};

/** The status does not show whether the step ran or was skipped before the stop, or because of it. */
const uncertainCondition: Rule = ({ steps }) =>
  steps?.conditionalStep &&
  `it was stopped or timed out, which may have changed the condition of step "${steps.conditionalStep}"`;

const lostWork: Rule = ({ hasMoved, steps, call }) => {
  if (hasMoved) return "its position in the matrix has changed";
  if (steps?.hasServices) return "its services have stopped";
  if (steps) return steps.isSaved ? undefined : whyNotReusable(steps.workspace);
  return call?.hasResults ? undefined : "the results of its child WorkflowRun no longer exist";
};

/** The job would run while a person changes its files. Unlike the other rules, this one is temporary. */
const openSession: Rule = ({ steps }) =>
  steps?.openSession &&
  `session ${steps.openSession} is open in its workspace; exit that shell, or run: krt session close --now ${steps.openSession}`;

/** Returns why the workspace of a finished job cannot run more commands, or undefined if it can. */
export function whyNotReusable(workspace: WorkspaceFacts | undefined): string | undefined {
  if (workspace === undefined || workspace.phase === "Released") return "its workspace no longer exists";
  if (workspace.mode === "DedicatedPod") return "its workspace is deleted with its isolated Pod";

  const cause = workspace.saveError ? `, which could not be saved: ${workspace.saveError}` : "";
  if (workspace.phase === "Lost") return `its Pod was lost or replaced, along with its files${cause}`;
  return workspace.phase === "Bound" || workspace.awaitsFirstRun ? undefined : "its workspace is not bound to a Pod";
}

/**
 * Decides for a job that may also start over, because the user has not asked to keep any of its work. A cleanup job
 * without `undoes` is judged for the whole attempt.
 */
export const canKeepWork = (job: PartialJob): boolean =>
  [changedValue, outdatedWork, cleanupStep, uncertainCondition, lostWork].every((rule) => rule(job) === undefined);

export interface PartialJobs {
  /** Empty unless the Retry sets `fromFailedStep`. */
  readonly partialJobs: readonly PartialJob[];
  readonly ignoreCleanup: boolean;
  readonly now: number;
}

/** Turns a rule into a function that describes the first job that violates it. */
const firstViolation =
  (rule: Rule) =>
  ({ partialJobs, ignoreCleanup }: PartialJobs): string | undefined => {
    const job = partialJobs.find((each) => rule(each, ignoreCleanup));
    if (job === undefined) return undefined;

    const location = job.callers.map((caller) => `in the Workflow of job "${caller}", `).join("");
    return `${location}job "${job.id}" cannot continue from its failed step, because ${rule(job)}`;
  };

export const findChangedValue = firstViolation(changedValue);
export const findOutdatedWork = firstViolation(outdatedWork);
export const findCleanupStep = firstViolation(cleanupStep);
export const findCleanupJob = firstViolation(cleanupJob);
export const findUncertainCondition = firstViolation(uncertainCondition);
export const findLostWork = firstViolation(lostWork);
export const findOpenSession = firstViolation(openSession);
