/** The controller's side of the steps that the GitHub step runner executes. */

import { artifactState, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { workflowSecrets } from "#api/labels.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { type JobContext, jobValuesOf } from "#controllers/workflow-run/job/context.ts";
import { isIsolatedOn, ownWorkspace, runtimeNameOf } from "#controllers/workflow-run/job/workspace.ts";
import type { StepContext } from "#controllers/workflow-run/step/context.ts";
import type { BuiltSpec, JobService, StepReport, StepRunner } from "#controllers/workflow-run/step/runner.ts";
import { ownValues, resultSoFar, stepEnv } from "#controllers/workflow-run/step/scope.ts";
import { errorMessage } from "#util/error-message.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { BuiltInWork, GithubWork } from "#workflows/plan.ts";
import { scriptVariables } from "#workflows/values/env.ts";
import { artifactsOf, stageArtifacts } from "../plan/artifacts.ts";
import { builtInCall } from "../plan/built-in-request.ts";
import { placementIn } from "../plan/dialect.ts";
import { type GithubStepInput, githubCall, githubTitle, type RunnerCall } from "../plan/request.ts";
import { limitWarnings, readResult } from "../plan/result.ts";
import type { GithubValues } from "../plan/run-values.ts";
import { type RunnerInputs, runnerSpec } from "../plan/runner-run.ts";
import { githubToken, secretsIn, secretVariable } from "../plan/secrets.ts";
import { serviceContainers, withServicesInPod } from "../plan/service-containers.ts";
import { whyNameTaken } from "./github-uploads.ts";

export const githubRunner: StepRunner = {
  runSpec: runnerRunSpec,
  startsServices,
  services: servicesOf,
  report: reportOf,
  title: titleOf,
};

const githubRunOf = ({ values }: JobContext) => (values as Partial<GithubValues>).githubRun;

function runnerRunSpec(context: StepContext, work: GithubWork | BuiltInWork, runtimeName: string): BuiltSpec {
  const { step } = context;
  const runtime = context.runtimeOf(runtimeName);
  if (runtime === undefined)
    return { ok: false, reason: "RuntimeNotFound", message: `there is no Runtime "${runtimeName}"` };

  try {
    const { call: plain, ...inputs } = inputsOf(context, work, hasSecrets(runtime));
    const call =
      startsServices(context, work) && hasServiceContainers(context, runtimeName) ? withServicesInPod(plain) : plain;
    const owner = { name: runtimeName, spec: runtime.spec };
    const artifacts = call.downloads && stageArtifacts(availableArtifacts(context), call.downloads.query, owner);
    if (artifacts?.ok === false) return artifacts;
    return {
      ok: true,
      spec: runnerSpec(call, { ...inputs, artifacts, isTrial: isTrial(context.root ?? context.run) }),
    };
  } catch (error) {
    return { ok: false, reason: "ExpressionFailed", message: `step "${step.name}": ${errorMessage(error)}` };
  }
}

const inputsOf = (context: StepContext, work: GithubWork | BuiltInWork, withSecrets: boolean) =>
  work.kind === "github" ? githubInputs(context, work, withSecrets) : builtInInputs(context, work);

function startsServices({ job }: JobContext, work: GithubWork | BuiltInWork): boolean {
  return work.kind === "github"
    ? work.step.phase === "setup" && job.github?.services !== undefined
    : work.task.phase === "setup";
}

/** The first Run of a job is built in the same reconcile as its workspace. */
function hasServiceContainers(context: JobContext, runtimeName: string): boolean {
  const workspace = ownWorkspace(context);
  if (workspace !== undefined) return workspace.spec.pod?.services !== undefined;
  return context.hasContainers === true && isIsolatedOn(context, runtimeName);
}

function servicesOf(context: StepContext, work: GithubWork | BuiltInWork): readonly JobService[] {
  if (!startsServices(context, work)) return [];

  // A service cannot show a warning about an empty secret, so it keeps its reference, and the Runtime must list the
  // Secret.
  const { call, env } = inputsOf(context, work, true);
  return serviceContainers(call.request, env);
}

const hasSecrets = ({ spec }: Runtime): boolean => spec.secrets?.includes(workflowSecrets) === true;

/** As on GitHub, a secret that does not exist is empty. */
function githubInputs(
  context: StepContext,
  work: GithubWork,
  withSecrets: boolean,
): RunnerInputs & { call: RunnerCall } {
  const step = stepInput(context, work);
  const call = githubCall(step);
  const variables = Object.entries(step.run.settings.runner ?? {}).map(([name, value]) => ({ name, value }));
  const secrets = withSecrets ? call.secretKeys.map((key) => secretVariable(key, true)) : [];
  return { call, env: [...variables, ...secrets] };
}

/** A title is only for display, so an invalid expression is left for the step to report. */
function titleOf(context: StepContext, work: GithubWork | BuiltInWork): string | undefined {
  return work.kind === "github" ? tryOrUndefined(() => githubTitle(stepInput(context, work))) : undefined;
}

function stepInput(context: StepContext, { step }: GithubWork): GithubStepInput {
  const { job, instance, jobStatus: status } = context;
  const run = githubRunOf(context);
  if (run === undefined) throw new Error("the step is not part of a GitHub workflow");
  return {
    job,
    jobId: instance?.job ?? job.id,
    step,
    run,
    contexts: jobValuesOf(context),
    statuses: status.steps ?? [],
    jobStatus: resultSoFar(status),
  };
}

/** The Run of a built-in action has the same variables as the Run of a script. */
function builtInInputs(
  { jobStatus: status, scope, step, run, root = run }: StepContext,
  work: BuiltInWork,
): RunnerInputs & { call: RunnerCall } {
  const { values } = succeeded(ownValues(scope, step));
  const { env } = succeeded(stepEnv(scope, step));
  const { variables } = succeeded(scriptVariables({ text: "", variables: [] }, values, env));
  const runCreationTime = root.metadata.creationTimestamp;
  const call = builtInCall(work, values, { jobStatus: resultSoFar(status), runCreationTime });
  return {
    call,
    env: [...variables, ...call.variables, ...call.secretKeys.map((key) => secretVariable(key, false))],
    ownEnv: [...step.env.keys()],
  };
}

function succeeded<T extends { readonly ok: true }>(result: T | { readonly ok: false; readonly message: string }): T {
  if (!result.ok) throw new Error(result.message);
  return result;
}

/**
 * As on GitHub, a step can download every artifact of the run, including the artifacts of calling and called workflows.
 */
function availableArtifacts({ relatives, job, jobs, jobStatus: status, root, run, now }: JobContext) {
  const others = (relatives?.() ?? []).flatMap((run) => Object.values(run.status?.jobs ?? {}));
  const allArtifacts = artifactsOf([...others, ...Object.values({ ...jobs, [job.id]: status })]);
  // After a Retry, the jobs that were kept can still list artifacts that have been removed.
  const { completionTime: _, ...lifetime } = lifetimeOf(root ?? run);
  return allArtifacts.filter(
    (ref) => ref.name !== gitSourceArtifact && artifactState(ref, lifetime, now) === "Available",
  );
}

function reportOf(context: JobContext, work: GithubWork | BuiltInWork, run: Run): StepReport {
  const result = readResult(run.status?.outputs);
  const ownWarnings = result.skipped || work.kind !== "github" ? [] : controllerWarnings(context, work);
  return {
    ...result,
    warnings: limitWarnings([...ownWarnings, ...(result.warnings ?? [])]),
    artifactError: whyNameTaken(context, run, result.newArtifacts),
  };
}

function controllerWarnings(context: JobContext, { step }: GithubWork): readonly string[] {
  const { plan, job } = context;
  const settings = githubRunOf(context)?.settings ?? {};
  const name = runtimeNameOf(context);
  const runtime = name.ok ? context.runtimeOf(name.value) : undefined;
  const named =
    step.phase === "setup" ? [plan.github?.workflow.env, job.github?.env] : step.phase === "main" && step.form.step;
  // krt warns about missing secrets before a local run starts. Many workflows name the token without needing it.
  const isUnlisted = runtime !== undefined && !hasSecrets(runtime) && settings.machine === undefined;
  const empty = isUnlisted ? secretsIn(named).filter((secret) => secret !== githubToken) : [];
  const placement = step.phase === "setup" ? placementIn(job, settings, jobValuesOf(context)) : undefined;
  return [
    ...(placement?.ok ? placement.warnings : []),
    ...empty.map(
      (secret) =>
        `secrets.${secret} is empty, because Runtime "${runtime?.metadata.name}" does not list Secret ${workflowSecrets} in spec.secrets`,
    ),
  ];
}
