/** Finds the steps that a Retry from the failed step would keep. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { savedArchive } from "#api/workspaces/save.ts";
import type { KeptSteps } from "#machines/job/status.ts";
import { newStep } from "#machines/step/machine.ts";
import { isUnsuccessful } from "#machines/work/derive.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { keptFiles, workspaceFacts } from "#workflows/children/workspace.ts";
import { isComparison, type JobPlan, type StepPlan, stepsOf } from "#workflows/plan.ts";
import { survivesPod, workspaceNameOf } from "../job/workspace.ts";
import type { AttemptContext } from "./attempt.ts";
import { attemptUseOf } from "./attempt-use.ts";
import { unsuccessfulJobs } from "./unsuccessful-jobs.ts";

interface StartedJob {
  readonly facts: PartialJob;
  /** Whether a step ran before the failed step. Otherwise, the job has only its files to keep. */
  readonly hasFinishedWork: boolean;
  readonly kept: KeptSteps;
}

/** Yields the unsuccessful jobs of the retry set in which a step has run. */
export function* startedJobs(context: AttemptContext): Generator<StartedJob> {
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
