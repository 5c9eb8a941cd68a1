/** Carries out one request of the controller. */
import { writeFileSync } from "node:fs";
import type { GithubStep, StepRequest, StepResult, StepTask } from "#workflows/step-runner/protocol.ts";
import { evaluateString } from "../../expression.ts";
import { recordOf } from "../job-state.ts";
import { outputLimitsText, outputsFile, type SelectedOutputs, selectOutputs } from "../run-outputs.ts";
import { scopeOf } from "../scope.ts";
import type { Environment } from "../secrets.ts";
import { StepError } from "../step-error.ts";
import { mapValues, stringOf } from "../text.ts";
import { finishArtifacts, newArtifactIds, prepareArtifacts } from "./artifacts.ts";
import { createHomes } from "./homes.ts";
import { Job, type Output } from "./job.ts";
import type { Stage } from "./run-action.ts";
import { createShortDirectory, restoreShortDirectory } from "./short-directory.ts";
import { compositeLimits, reportFailure, resumeStep, runStep, type StepContext, type StepEnd } from "./steps.ts";
import { createPython } from "./toolchains.ts";

interface TaskEnd {
  readonly code: number;
  readonly result?: StepResult;
  readonly outputs?: SelectedOutputs["accepted"];
}

/**
 * Resolves to the exit code of the Run.
 *
 * @param env the environment of the Run
 * @param signal aborts when the Run is cancelled or times out
 */
export async function runTask(
  request: StepRequest,
  env: Environment,
  write: Output,
  signal: AbortSignal,
): Promise<number> {
  const job = new Job(request, env, write);
  let end: TaskEnd;
  const { locks } = job.state;
  const activity = locks && (await (await import("./service-locks.ts")).markActive(locks));
  try {
    restoreShortDirectory(job.directories, job.inherited);
    prepareArtifacts(job);
    await cleanUpInterrupted(job, signal);
    end = { outputs: await commitOutputs(job, signal), ...(await perform(job, request.task, signal)) };
  } catch (error) {
    reportFailure(job, error);
    end = { code: 1 };
  }

  activity?.release();
  finishArtifacts(job, end.code === 0 && !end.result?.skipped);
  job.warnings.unshift(...(job.state.warnings ?? []));
  if (!end.result?.skipped) delete job.state.warnings;
  else if (request.interrupted) job.state.warnings = job.warnings;

  job.save();
  const { code, outputs = [] } = end;
  const newArtifacts = request.native ? [] : newArtifactIds(job);
  const result = {
    ...end.result,
    ...(newArtifacts.length > 0 && { newArtifacts }),
    ...(code !== 0 && job.error !== undefined && { error: job.error }),
    warnings: job.warnings,
  };
  if (env.KRUNTIME_OUTPUTS !== undefined)
    writeFileSync(env.KRUNTIME_OUTPUTS, outputsFile(outputs, result, job.sensitive));
  return code;
}

async function commitOutputs(job: Job, signal: AbortSignal): Promise<SelectedOutputs["accepted"]> {
  const { task, contexts } = job.request;
  const source = job.inherited.RUNNER_SOURCE;
  if (task.phase !== "setup" || contexts.github.sha !== "" || !contexts.github.ref || !source) return [];
  return (await import("./latest-commit.ts")).latestCommit(job, source, signal);
}

const contextOf = (job: Job, signal: AbortSignal): StepContext => ({
  job,
  deadline: { signal, hasTimeout: false },
  budget: { steps: compositeLimits.steps },
});

/** The cleanup belongs to another step, so its failure is only a warning for this task. */
async function cleanUpInterrupted(job: Job, signal: AbortSignal): Promise<void> {
  if (job.request.interrupted === undefined) return;

  const { key, step } = job.request.interrupted;
  await resumeStep(step, encodeURIComponent(key), contextOf(job, signal)).catch((error: unknown) => {
    reportFailure(job, error);
    job.warn(`The cancelled step "${key}" could not clean up.`);
  });
  job.error = undefined;
}

async function perform(job: Job, task: StepTask, signal: AbortSignal): Promise<TaskEnd> {
  const run = (stage: Stage, key: string, step: GithubStep): Promise<StepEnd> =>
    runStep(stage, step, encodeURIComponent(key), contextOf(job, signal));
  switch (task.phase) {
    case "setup": {
      if (!job.request.native) {
        // If the runner is killed, the next step must still find the workspace.
        job.save();
        createHomes(job.directories, job.inherited);
        createShortDirectory(job.directories, job.inherited);
        createPython(job.directories, job.inherited);
      }

      // This also reports an invalid `env` of the job before the first step.
      const scope = scopeOf(job);
      if (task.services === undefined) return { code: 0 };

      const [{ servicesOf }, { connectServices, startServices }] = await Promise.all([
        import("../service-definition.ts"),
        import("./services.ts"),
      ]);
      await (task.inPod ? connectServices : startServices)(job, servicesOf(task.services, scope), signal);
      return { code: 0 };
    }
    case "complete": {
      let code = 0;
      for (const { key, step } of job.state.actions.toReversed()) {
        const end = await run("post", key, step);
        if (end.conclusion !== "success") code ||= end.code;
      }

      const scope = scopeOf(job);
      return {
        code,
        outputs: jobOutputs(
          job,
          mapValues(task.outputs, (value) => evaluateString(value, scope)),
        ),
      };
    }
    default: {
      const { phase, key, step } = task;
      if (step.uses !== undefined && phase !== "post") {
        job.state.actions = [...job.state.actions.filter((other) => other.key !== key), { key, step }];
      }

      const { outcome, conclusion, code } = await run(phase, key, step);
      const outputs =
        phase === "main" ? mapValues(recordOf(job.state, encodeURIComponent(key), step).outputs, stringOf) : {};
      return {
        code,
        result: {
          ...(outcome === "skipped" && { skipped: true }),
          ...(code !== 0 && conclusion === "success" && { continued: true }),
        },
        outputs: selectOutputs(outputs, job.sensitive).accepted,
      };
    }
  }
}

function jobOutputs(job: Job, values: Readonly<Record<string, string>>): SelectedOutputs["accepted"] {
  const { accepted, secret, overLimit } = selectOutputs(values, job.sensitive);
  for (const name of secret)
    job.warn(`As on GitHub, the job's output "${name}" is not set, because it contains a secret.`);
  if (overLimit.length > 0) {
    throw new StepError(
      `the job's output "${overLimit[0]}" is too large. A job can have ${outputLimitsText}. Use an artifact instead.`,
    );
  }

  return accepted;
}
