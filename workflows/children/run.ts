import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { RunArtifactInput } from "#api/kinds/run-inputs.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, apiVersion, workflowSecrets } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { childRunName } from "#api/names.ts";
import { runs } from "#api/resources.ts";
import type { ScriptStartReason } from "#machines/step/status.ts";
import { formatDuration } from "#util/duration.ts";
import { formatErrors } from "../compile/field-error.ts";
import { type ContextValues, evaluateTemplate } from "../expressions/evaluate.ts";
import { type JobPlan, type RetryPlan, type Shell, type StepPlan, scriptOf } from "../plan.ts";
import { compileScript } from "../script/compile-script.ts";
import { type Language, languageOf } from "../script/language.ts";
import { withWorkingDirectoryInPath } from "../script/python-path.ts";
import { embeddedValues } from "../values/embedded-values.ts";
import { type Env, scriptVariables, type ValueOrigins } from "../values/env.ts";
import { deniedNodeOptions } from "../webhooks/untrusted-text.ts";
import { attemptAnnotation, childMeta, shareAnnotations } from "./meta.ts";

export interface ChildRunInput extends ValueOrigins {
  readonly owner: WorkflowRun;
  /** Id of the job or matrix instance. */
  readonly job: string;
  readonly runtime: string;
  readonly resources?: RunSpec["resources"] | undefined;
  readonly identity?: RunSpec["identity"] | undefined;
  readonly maskedKeys?: JobPlan["maskedKeys"];
  /** Whether the step must not use the files in its Pod's /tmp. */
  readonly deniesTmp?: boolean;
  readonly step: StepPlan;
  /** For a step of an Action, the name of the step that uses the Action. */
  readonly parent?: string | undefined;
  /** How far the job has advanced, so that started jobs get slots before new jobs. */
  readonly sequence?: number;
  /** The time that decides the Run's age among the waiting Runs of its WorkflowRun. */
  readonly queueTime?: string | undefined;
  /** How long the job keeps its capacity after this step, for its next step. */
  readonly handoffSeconds?: number;
  /** The job's attempt, starting at 1. */
  readonly jobAttempt: number;
  /** The number of names already tried that belonged to other objects. */
  readonly collision?: number;
  /** Name of the job-local workspace of this attempt of the job. */
  readonly workspace: string;
  /** Language of the Runtime's scripts, or `undefined` if the Runtime does not exist yet. */
  readonly language: Language | undefined;
  /** The values available to the step's expressions. */
  readonly values: ContextValues;
  /** Returns the values from which the inputs of an Action or a called Workflow were computed. */
  readonly outerValues?: () => readonly ContextValues[];
  readonly env: Env;
  /** For a step of an Action, the names of the variables that the calling step sets. */
  readonly callerEnvNames?: Iterable<string> | undefined;
  readonly artifactInputs?: readonly RunArtifactInput[];
  readonly install?: RunSpec["install"];
}

export type ChildRunResult =
  | { readonly ok: true; readonly run: New<Run> }
  /** RuntimeNotFound means that the caller should retry once the Runtime exists. Every other reason fails the step. */
  | { readonly ok: false; readonly reason: "RuntimeNotFound" | ScriptStartReason; readonly message: string };

/**
 * Builds the child Run for one attempt of a step. It has a controller owner and no TTL, so the Run and its artifacts
 * live as long as the WorkflowRun. The script receives expression values as environment variables. A step with `retry`
 * is a single Run with several attempts, which are recorded in its status and keep the job's files.
 */
export function childRun(input: ChildRunInput): ChildRunResult {
  const { runtime, step, values, env } = input;
  const { run: text, shell, directory: written, retentionDays, hasFirstRules } = scriptOf(step);
  const language = shell ?? languageOf(text.text, input.language);
  if (language === undefined) {
    return { ok: false, reason: "RuntimeNotFound", message: `there is no Runtime "${runtime}"` };
  }

  const pipefail = !hasFirstRules || shell === "bash";
  const compiled = compileScript(text, language, `${step.path}.run`, { taken: Object.keys(env), pipefail });
  if (!compiled.ok) return { ok: false, reason: "ExpressionFailed", message: formatErrors(compiled.errors) };

  const environment = scriptVariables(compiled.script, values, env, input);
  if (!environment.ok) {
    return { ok: false, reason: "ExpressionFailed", message: `step "${step.name}": ${environment.message}` };
  }

  const embedded = embeddedValues(environment.variables, () => [values, ...(input.outerValues?.() ?? [])]);
  const denied = deniedNodeOptions(input.untrusted ?? [], () => [text.text, ...(input.literals?.() ?? [])]);
  const variables = [...environment.variables, ...embedded, ...denied];
  const inputs = input.artifactInputs ?? [];
  const directory = written && evaluateTemplate(written, values);
  if (directory?.ok === false)
    return { ok: false, reason: "ExpressionFailed", message: `working-directory: ${directory.message}` };

  const ownEnv = [...(input.callerEnvNames ?? []), ...step.env.keys()];
  const shared = {
    // Rolling upgrade from 0.6.0: its agents mask only the Secrets that a Run names.
    maskedSecret: workflowSecrets,
    ...(ownEnv.length > 0 && { ownEnv }),
    strict: true,
  };
  const { source } = compiled.script;
  const importsModules = language === "python" && text.text.includes("import");
  const run = stepRun(input, {
    source: {
      inline: withProgram(importsModules ? withWorkingDirectoryInPath(source) : source, shell, input.language),
    },
    mode: {
      task: {
        shared,
        ...(directory?.value && { workingDir: directory.value }),
        ...(retentionDays && { retentionDays }),
      },
    },
    ...(inputs.length === 0 ? {} : { artifactInputs: [...inputs] }),
    ...(input.install && { install: input.install }),
    ...(variables.length === 0 ? {} : { env: variables }),
  });
  return { ok: true, run };
}

/** The part of a Run's spec that depends on the kind of step. */
export type StepRunSpec = Omit<RunSpec, "runtime" | "workspace">;

/** Builds the child Run of a step of any kind. */
export function stepRun(input: Omit<ChildRunInput, "language" | "values" | "env">, spec: StepRunSpec): New<Run> {
  const { owner, job, runtime, step, parent = step.name, jobAttempt, sequence = 0, handoffSeconds = 0 } = input;
  return {
    apiVersion,
    kind: runs.kind,
    metadata: {
      ...childMeta(childRunNameOf(input), "workflow-step", { owner, job, jobAttempt, runtime, step: parent }),
      annotations: {
        ...shareAnnotations(owner),
        ...attemptAnnotation(owner),
        ...(input.deniesTmp && { [annotations.denyTmp]: "true" }),
        ...(sequence > 0 && { [annotations.sequence]: `${sequence}` }),
        ...(input.queueTime !== undefined && { [annotations.queueTime]: input.queueTime }),
        ...(handoffSeconds > 0 && { [annotations.handoffSeconds]: `${handoffSeconds}` }),
      },
    },
    spec: {
      runtime,
      ...withMasks(spec, input.maskedKeys),
      ...(input.resources && { resources: input.resources }),
      ...(input.identity && { identity: input.identity }),
      workspace: { name: input.workspace, kind: "PersistentWorkspace", apiGroup: apiVersion },
      ...(step.timeout === undefined ? {} : { timeout: step.timeout }),
      ...(step.retry && { retryPolicy: retryPolicyOf(step.retry) }),
    },
  };
}

function withMasks(spec: StepRunSpec, keys: JobPlan["maskedKeys"]): StepRunSpec {
  if (keys === undefined) return spec;

  const task = spec.mode?.task;
  return { ...spec, mode: { task: { ...task, shared: { ...task?.shared, maskedKeys: [...keys] } } } };
}

function retryPolicyOf({
  attempts,
  backoffMs,
  maxBackoffMs,
  reasons,
  exitCodes,
}: RetryPlan): NonNullable<RunSpec["retryPolicy"]> {
  return {
    maxAttempts: attempts,
    backoff: formatDuration(backoffMs),
    ...(maxBackoffMs !== undefined && { maxBackoff: formatDuration(maxBackoffMs) }),
    ...(reasons && { retryableReasons: [...reasons] }),
    ...(exitCodes && { retryableExitCodes: [...exitCodes] }),
  };
}

const programs: Readonly<Record<Shell, string>> = {
  bash: "#!/usr/bin/env bash",
  sh: "#!/bin/sh",
  python: "#!/usr/bin/env python3",
  node: "#!/usr/bin/env node",
};

/** Adds a `#!` line to the script if the Runtime would otherwise use a different program. */
function withProgram(source: string, shell: Shell | undefined, runtime: Language | undefined): string {
  return shell === undefined || shell === runtime ? source : `${programs[shell]}\n${source}`;
}

/** Returns the child Run's name. It is the same in every reconcile, so creating the Run twice is harmless. */
export function childRunNameOf(
  input: Pick<ChildRunInput, "owner" | "job" | "step" | "parent" | "jobAttempt" | "collision">,
): string {
  const { owner, job, step, parent } = input;
  return childRunName({
    workflowRun: owner.metadata.name,
    workflowRunUID: owner.metadata.uid,
    job,
    step: parent ?? step.name,
    ...(parent === undefined ? {} : { actionStep: step.name }),
    jobAttempt: input.jobAttempt,
    collision: input.collision ?? 0,
  });
}
