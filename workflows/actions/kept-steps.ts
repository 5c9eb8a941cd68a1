/** Finds the steps that a Retry from the failed step would keep. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { savedArchive, survivesPod } from "#api/workspaces/save.ts";
import type { KeptSteps } from "#machines/job/status.ts";
import { newStep } from "#machines/step/machine.ts";
import { isUnsuccessful } from "#machines/work/derive.ts";
import type { AttemptUse, PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { keptFiles, workspaceFacts, workspaceNameOf } from "../children/workspace.ts";
import { usesAttempt } from "../inputs/input-use.ts";
import type { WorkflowPlan } from "../plan.ts";
import { isComparison, type JobPlan, type StepPlan, stepsOf } from "../plan.ts";
import { stepKind } from "../steps/kinds.ts";
import type { NextAttemptContext } from "./attempt.ts";
import { unsuccessfulJobs } from "./unsuccessful-jobs.ts";

interface StartedJob {
  readonly facts: PartialJob;
  /** Whether a step ran before the failed step. Otherwise, the job has only its files to keep. */
  readonly hasFinishedWork: boolean;
  readonly kept: KeptSteps;
}

/** Yields the unsuccessful jobs of the retry set in which a step has run. */
export function* startedJobs(context: NextAttemptContext): Generator<StartedJob> {
  const { run, plan, changedInputs, jobWorkspaces = [], workspaceRuns = [] } = context;
  const workspaces = new Map(jobWorkspaces.map((workspace) => [workspace.metadata.name, workspace]));
  const openSessions = workspaceRuns.filter(
    ({ spec, status }) => spec.mode?.session !== undefined && !isTerminal(status?.phase),
  );
  for (const { job, status, facts } of unsuccessfulJobs(context)) {
    // The comparison of the sources has nothing to keep, so it must not prevent the Retry.
    if (isComparison(job) || !status.steps?.some(hasRun)) continue;

    const plans = stepsOf(job);
    const { finished, ...split } = splitAtFailedStep(plans, status);
    const workspaceName = workspaceNameOf(run, facts.id, status);
    const workspace = workspaces.get(workspaceName);
    const session = openSessions.find(({ spec }) => spec.workspace?.name === workspaceName);
    const savedFiles = savedFilesOf(status, workspace);
    const isSaved = savedFiles !== undefined || (workspace?.status?.phase === "Lost" && survivesPod(workspace));
    const steps = {
      ...split,
      workspace: workspaceFacts(workspace),
      ...(isSaved && { isSaved }),
      ...(session && { openSession: session.metadata.name }),
      hasServices: hasServices(job),
      isGithubJob: job.github !== undefined,
      attemptUse: attemptUseOf(plan, job, finished),
    };
    yield {
      facts: { ...facts, hasChangedInputs: changedInputs.size > 0, steps },
      hasFinishedWork: finished.some(hasRun),
      kept: {
        filesOf: keptFiles(status) ?? { attempt: status.attempt ?? 1, collision: status.collision ?? 0 },
        steps: plans.map(({ name, index }) => finished[index] ?? newStep(name)),
        ...(savedFiles !== undefined && { savedFiles }),
      },
    };
  }
}

/** Returns the archive from which a finished job would continue. A workspace on a Pod can still discard its save. */
function savedFilesOf({ savedFiles }: JobStatus, workspace: PersistentWorkspace | undefined): string | undefined {
  if (workspace === undefined) return savedFiles;

  const archive = savedArchive(workspace);
  return workspace.status?.phase === "Lost" || archive === savedFiles ? archive : undefined;
}

const hasServices = (job: JobPlan): boolean =>
  Boolean(job.github?.services) ||
  stepsOf(job).some(({ work }) => work.kind === "builtIn" && work.task.phase === "setup");

const hasRun = ({ phase, steps = [] }: StepStatus): boolean =>
  (phase !== "Skipped" && phase !== "Waiting") || steps.some(hasRun);

const isDone = (step: StepStatus): boolean =>
  step.phase === "Skipped" ? step.reason === "ConditionNotMet" : !isUnsuccessful(step);

interface Split {
  /**
   * The steps before the failed step. If that step uses an Action, it follows as a waiting step with the Action's
   * finished steps.
   */
  readonly finished: readonly StepStatus[];
  readonly laterSteps: readonly string[];
  readonly conditionalStep: string | undefined;
}

/** Divides the steps of a job or an Action. */
function splitAtFailedStep(plans: readonly StepPlan[], { phase, reason, steps = [] }: JobStatus | StepStatus): Split {
  const failed = steps.find((step) => !isDone(step));
  const index = failed ? steps.indexOf(failed) : steps.length;
  const work = plans[index]?.work;
  const inner = failed && work?.kind === "action" ? splitAtFailedStep(work.plan.steps, failed) : undefined;
  const finished: StepStatus[] = steps.slice(0, index);
  if (failed && inner?.finished.length) finished.push({ ...newStep(failed.name), steps: [...inner.finished] });

  const previous = plans[index - 1];
  const wasStopped = phase !== "Failed" || reason === "Timeout";
  return {
    finished,
    laterSteps: [
      ...(inner?.laterSteps ?? []),
      ...steps
        .slice(index + 1)
        .filter(hasRun)
        .map(({ name }) => name),
    ],
    conditionalStep: wasStopped && previous?.if?.asksStatus ? previous.name : inner?.conditionalStep,
  };
}

/**
 * Finds out whether the finished and the remaining steps of a job would see different attempt numbers.
 *
 * @param finished the steps that the job would keep
 */
function attemptUseOf(plan: WorkflowPlan, job: JobPlan, finished: readonly StepStatus[]): AttemptUse {
  const readers = readersOf(stepsOf(job), finished, usesAttempt(plan.env.values(), job.env.values()));
  return {
    finishedStep: readers.find(({ phase }) => phase !== "Waiting" && phase !== "Skipped")?.name,
    isUsedLater: readers.some(({ phase }) => phase === "Waiting") || usesAttempt(job.outputs.values()),
  };
}

/**
 * Returns the steps that get the attempt number, including the steps of Actions. A condition does not count, because it
 * is meant to differ between attempts.
 */
function readersOf(
  plans: readonly StepPlan[],
  statuses: readonly StepStatus[],
  isInherited: boolean,
): Pick<StepStatus, "name" | "phase">[] {
  return plans.flatMap(({ name, index, env, work }) => {
    const { phase = "Waiting", steps = [] } = statuses[index] ?? {};
    if (work.kind === "gate" || phase === "Skipped") return [];

    const reads = isInherited || usesAttempt(env.values(), stepKind(work).templates(work));
    if (work.kind !== "action") return reads ? { name, phase } : [];

    const inner = readersOf(work.plan.steps, steps, reads || usesAttempt(work.plan.env.values()));
    if (phase === "Waiting") return inner;
    return inner.length > 0 ? { name, phase } : [];
  });
}
