/** The controller's side of the steps that the GitHub step runner executes. */
import { errorMessage } from "#api/error-message.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { workflowSecrets } from "#api/labels.ts";
import type { ChildRunResult, StepRunSpec } from "#workflows/child-run.ts";
import { artifactsOf, stageArtifacts } from "#workflows/github/plan/artifacts.ts";
import { githubCall } from "#workflows/github/plan/request.ts";
import { limitWarnings, readResult } from "#workflows/github/plan/result.ts";
import { hasSecrets, runnerSpec } from "#workflows/github/plan/runner-run.ts";
import { githubToken, secretsIn } from "#workflows/github/plan/secrets.ts";
import type { GithubWork, StepPlan } from "#workflows/plan.ts";
import { headOf, type JobContext, placementIn, runtimeNameOf } from "../job-context.ts";
import { resultSoFar } from "./context.ts";

type Failure = Extract<ChildRunResult, { ok: false }>;

/** Builds the spec of a step's Run from the statuses of this pass. */
export function githubRunSpec(
  context: JobContext,
  status: JobStatus,
  { step }: GithubWork,
  runtimeName: string,
): { readonly ok: true; readonly spec: StepRunSpec } | Failure {
  const { seen, job, instance, values } = context;
  const runtime = seen.runtimeOf(runtimeName);
  const run = values.githubRun;
  if (runtime === undefined || run === undefined)
    return { ok: false, reason: "RuntimeNotFound", message: `there is no Runtime "${runtimeName}"` };
  try {
    const call = githubCall({
      job,
      jobId: instance?.job ?? job.id,
      step,
      run,
      contexts: headOf(context),
      statuses: status.steps ?? [],
      jobStatus: resultSoFar(status),
    });
    const owner = { name: runtimeName, spec: runtime.spec };
    const artifacts =
      call.downloads && stageArtifacts(availableArtifacts(context, status), call.downloads.query, owner);
    if (artifacts?.ok === false) return artifacts;
    return { ok: true, spec: runnerSpec(call, runtime, run.settings.runner ?? {}, artifacts) };
  } catch (error) {
    return { ok: false, reason: "ExpressionFailed", message: `step "${step.name}": ${errorMessage(error)}` };
  }
}

/** As on GitHub, a step can download every artifact of the run, including those of calling and called workflows. */
export function availableArtifacts({ seen, job, jobs }: JobContext, status: JobStatus) {
  const others = (seen.relatives?.() ?? []).flatMap((run) => Object.values(run.status?.jobs ?? {}));
  return artifactsOf([...others, ...Object.values({ ...jobs, [job.id]: status })]);
}

/** Returns what the Run of a step has reported. Only the step runner reports more than outputs. */
export function reportOf(context: JobContext, { work }: StepPlan, run: Run): ReturnType<typeof readResult> {
  const outputs = run.status?.outputs ?? {};
  if (work.kind !== "github") return { outputs };
  const result = readResult(outputs);
  const own = result.skipped ? [] : controllerWarnings(context, work);
  return { ...result, warnings: limitWarnings([...own, ...(result.warnings ?? [])]) };
}

function controllerWarnings(context: JobContext, { step }: GithubWork): readonly string[] {
  const { plan, job, seen, values } = context;
  const name = runtimeNameOf(context);
  const runtime = name.ok ? seen.runtimeOf(name.value) : undefined;
  const named =
    step.phase === "setup" ? [plan.github?.workflow.env, job.github?.env] : step.phase === "main" && step.form.step;
  // krt warns about missing secrets before a local run starts. Many workflows name the token without needing it.
  const isUnlisted = runtime !== undefined && !hasSecrets(runtime) && values.githubRun?.settings.machine === undefined;
  const empty = isUnlisted ? secretsIn(named).filter((secret) => secret !== githubToken) : [];
  const placement = step.phase === "setup" ? placementIn(context) : undefined;
  return [
    ...(placement?.ok ? placement.warnings : []),
    ...empty.map(
      (secret) =>
        `secrets.${secret} is empty, because Runtime "${runtime?.metadata.name}" does not list Secret ${workflowSecrets} in spec.secrets`,
    ),
  ];
}
