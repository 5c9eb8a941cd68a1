/** Finds the step of a job that `krt workflow exec` imitates, and copies the settings of its Run. */

import { enterStep, findRequest } from "#add-ons/github/runner/launch.ts";
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { EnvVar } from "#api/kinds/run-inputs.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowSecrets } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { displayStepName } from "#api/workflows/step-title.ts";
import { holdsRuns } from "#api/workspaces/save.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { hasFailed } from "#sdk/workflows/failures.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import type { ClusterContext } from "./context.ts";

export interface ExecTarget {
  readonly owner: WorkflowRun;
  readonly job: JobStatus;
  readonly workspace: PersistentWorkspace;
  /** Replaces the step's working directory. */
  readonly directory?: string | undefined;
}

export interface StepSettings {
  /** The step that the settings come from. Undefined if no step has a Run any more. */
  readonly step: string | undefined;
  readonly spec: Omit<RunSpec, "mode">;
  readonly shared: NonNullable<NonNullable<NonNullable<RunSpec["mode"]>["session"]>["shared"]>;
  readonly workingDir: string | undefined;
  /** A script for `sh` that must start the command, which it gets as its arguments. */
  readonly script: string | undefined;
  /** How the settings differ from the settings of the failed step. */
  readonly warnings: readonly string[];
}

interface Step {
  /** The step's name, after the name of the step that uses its Action. */
  readonly title: string;
  readonly status: StepStatus;
  /** Whether the step and the step that uses its Action have both failed or been stopped. */
  readonly endedJob: boolean;
}

interface StepRun {
  readonly step: Step;
  readonly run: Run;
}

export async function readStepSettings(target: ExecTarget, cluster: ClusterContext): Promise<StepSettings> {
  const { job, workspace } = target;
  const steps = flatten(job.steps ?? []);
  const failed = job.phase === "Succeeded" ? undefined : steps.find(({ endedJob }) => endedJob);
  const candidates = failed === undefined ? steps : steps.slice(0, steps.indexOf(failed) + 1);
  const found = await readRuns(candidates.toReversed(), target, cluster);

  // Anyone who creates Runs can forge an owner, but only the users of the workspace can create a Run in it.
  const trusted = found.filter(({ run }) => run.spec.workspace?.name === workspace.metadata.name);
  const lastScript = trusted.find(({ run }) => !isBuiltInAction(run));
  const chosen = trusted.find(({ step }) => step === failed) ?? lastScript ?? trusted[0];
  const copied = chosen && copyOf(chosen, target);
  const maskedKeys = found[0]?.run.spec.mode?.task?.shared?.maskedKeys;
  const ownEnv = chosen?.run.spec.mode?.task?.shared?.ownEnv;

  return {
    step: chosen?.step.title,
    spec: {
      runtime: workspace.spec.runtime,
      workspace: { name: workspace.metadata.name },
      ...copied?.spec,
      ...(lastScript && packagesOf(lastScript.run)),
    },
    shared: { maskedSecret: workflowSecrets, ...(maskedKeys && { maskedKeys }), ...(ownEnv && { ownEnv }) },
    workingDir: copied === undefined ? target.directory : copied.workingDir,
    script: copied?.script,
    warnings: [...substitutionWarnings(failed, chosen?.step), ...(copied?.warnings ?? [])],
  };
}

function flatten(steps: readonly StepStatus[], parent?: Step): Step[] {
  return steps.flatMap((status) => {
    const title = [parent?.title, displayStepName(status)].filter(Boolean).join("/");
    const endedJob = (parent?.endedJob ?? true) && (hasFailed(status) || status.phase === "Cancelled");
    const step = { title, status, endedJob };
    return status.steps?.length ? flatten(status.steps, step) : [step];
  });
}

/** Reads the Runs of the steps in order, up to the first script. A built-in action has no packages. */
async function readRuns(
  steps: readonly Step[],
  { owner }: ExecTarget,
  { client, namespace }: ClusterContext,
): Promise<StepRun[]> {
  const found: StepRun[] = [];
  for (const step of steps) {
    const name = step.status.runName;
    const run = name === undefined ? undefined : await ignoreNotFound(client.of(runs).get({ name, namespace }));
    if (run === undefined || !isChildOf(run, owner)) continue;

    found.push({ step, run });
    if (!isBuiltInAction(run)) break;
  }

  return found;
}

const isBuiltInAction = ({ spec }: Run): boolean => findRequest(spec.source?.inline)?.native === true;

/** Omits the setting that made the step fail before its program started, because the command would fail as well. */
function copyOf({ step, run: { spec, status } }: StepRun, { directory, workspace }: ExecTarget) {
  const warnings: string[] = [];
  let { env = [], identity } = spec;
  let workingDir = directory ?? spec.mode?.task?.workingDir;
  const { disk, ...otherLimits } = spec.resources?.limits ?? {};
  const limits = { ...otherLimits, ...(disk !== undefined && status?.reason !== "DiskLimitExceeded" && { disk }) };
  // A command that restores the files chooses their Pod, which must be large enough for a Retry. Any other command
  // leaves the requests out, so that it does not wait for the capacity of the whole job.
  const requests = holdsRuns(workspace) ? spec.resources?.requests : undefined;
  const resources = { ...(requests && { requests }), ...(Object.keys(limits).length > 0 && { limits }) };

  if (status?.reason === "SecretNotAvailable") {
    env = env.map(withOptionalReference);
    identity = undefined;
    warnings.push(
      `step "${step.title}" could not get its credentials, so the command has no identity, and can lack some variables`,
    );
  }

  if (status?.reason === "StartFailed" && directory === undefined && workingDir !== undefined) {
    warnings.push(
      `step "${step.title}" could not start, so the command starts in the workspace instead of ${workingDir}`,
    );
    workingDir = undefined;
  }

  const request = findRequest(spec.source?.inline);
  const github = request === undefined || request.native ? undefined : enterStep({ request, directory });
  const variables = [...env, ...(github?.env ?? [])];

  return {
    spec: {
      ...(variables.length > 0 && { env: variables }),
      ...(identity && { identity }),
      ...(Object.keys(resources).length > 0 && { resources }),
    },
    workingDir: github === undefined ? workingDir : undefined,
    script: github?.script,
    warnings,
  };
}

function withOptionalReference(variable: EnvVar): EnvVar {
  const { secretKeyRef, configMapKeyRef } = variable.valueFrom ?? {};
  if (secretKeyRef) return { ...variable, valueFrom: { secretKeyRef: { ...secretKeyRef, optional: true } } };
  if (configMapKeyRef) return { ...variable, valueFrom: { configMapKeyRef: { ...configMapKeyRef, optional: true } } };
  return variable;
}

/** Repeating a failed installation would prevent the command from running at all. */
function packagesOf({ spec, status }: Run): Pick<RunSpec, "install" | "artifactInputs"> {
  const project = initialInputOf(spec);
  const hasFailedEarly = status?.reason === "InstallFailed" || status?.reason === "SecretNotAvailable";
  if (project === undefined || spec.install === undefined || hasFailedEarly) return {};

  return { install: spec.install, artifactInputs: [project] };
}

function substitutionWarnings(failed: Step | undefined, chosen: Step | undefined): string[] {
  if (chosen === undefined)
    return ["no Run of the job's steps exists, so the command lacks their env, directory, identity and packages"];
  if (failed === undefined || failed === chosen) return [];

  const problem =
    failed.status.runName === undefined
      ? `step "${failed.title}" ran no program`
      : `the Run of step "${failed.title}" was deleted`;
  return [`${problem}, so the command has the variables and the directory of the earlier step "${chosen.title}"`];
}
