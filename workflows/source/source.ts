/** Compiles a Workflow's `source`, and decides which files each job starts with. */

import { initialPath } from "#api/artifacts/initial-input.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunArtifactInput } from "#api/kinds/run-inputs.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { RunSources } from "#api/kinds/workflow-source.ts";
import { forbidden, invalid, required } from "#api/validation/rule.ts";
import { type StoreOwner, whyUnreadable } from "../artifacts/artifacts.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { compileFetch } from "../git/compile.ts";
import { callOf, type JobPlan, type SourcePlan, type StepPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { builtinInfo } from "../step-runner/built-in-actions.ts";
import { calledPlans } from "../templates/called-plans.ts";
import { compileInstall } from "./install.ts";

/** @param specPath the path of the Workflow's spec */
export function compileSource(spec: WorkflowSpec, specPath: string, errors: FieldError[]): SourcePlan | undefined {
  const { source } = spec;
  if (source === undefined) return undefined;

  const at = under(specPath, "source");
  const { path, artifact, git, commit } = source;
  const fetch = git && compileFetch(git, spec, specPath, errors);
  if (git !== undefined && (path ?? artifact) !== undefined) {
    errors.push(invalid(at, "the source has both a folder and a Git repository", "Remove one of them."));
  } else if (git !== undefined && commit !== undefined) {
    const advice = "To select a commit of the repository, set git.commitSHA.";
    errors.push(forbidden(under(at, "commit"), "commit describes only an uploaded folder", advice));
  } else if (path !== undefined && artifact !== undefined) {
    errors.push(invalid(at, "the source has both path and artifact", "Remove one of them."));
  } else if (path !== undefined) {
    const advice =
      "Use `krt workflow deploy -f FILE`, which uploads the folder. With kubectl or a GitOps tool, use source.git instead.";
    errors.push(forbidden(under(at, "path"), `the cluster cannot read the local folder "${path}"`, advice));
  } else if (artifact === undefined && git === undefined) {
    errors.push(required(at, "the source does not specify any files", "Set path to a folder, or set git."));
  } else if (artifact !== undefined && artifact.type !== "Directory") {
    errors.push(invalid(under(at, "artifact", "type"), "the source is not a directory", "Set path to a folder."));
  } else if (artifact !== undefined && Object.keys(artifact.location).join() !== artifact.driver.toLowerCase()) {
    // The CRD's rules do not apply to the definitions of a trial.
    errors.push(invalid(under(at, "artifact", "location"), "location must match driver", "Set path to a folder."));
  }

  const install = source.install && compileInstall(source.install, under(at, "install"), errors);
  return {
    ...(artifact && { artifact }),
    ...(commit && { commit }),
    ...(fetch && { fetch }),
    ...(install && { install }),
  };
}

/** A called Workflow gets only the source that it declares. */
export const receivesSource = ({ source }: Pick<WorkflowPlan, "source">, job: JobPlan): boolean =>
  source !== undefined && job.source !== "none" && callOf(job) === undefined;

/** Checks a compiled job against the source of its workflow. */
export function jobSourceErrors(source: SourcePlan | undefined, job: JobPlan): FieldError[] {
  if (source === undefined && job.source === "files" && callOf(job) === undefined) {
    const advice = "Set spec.source in a Workflow, or remove this field.";
    return [invalid(under(job.path, "source"), "the workflow has no source", advice)];
  }

  if (!receivesSource({ source }, job)) return [];

  const message = "actions/checkout would overwrite the files of the Workflow's source";
  const advice = "Remove the step, set with.path to another directory, or set `source: none` on the job.";
  return stepsOf(job)
    .filter(replacesWorkingDirectory)
    .map((step) => forbidden(under(step.path, "uses"), message, advice));
}

function replacesWorkingDirectory({ work }: StepPlan): boolean {
  if (work.kind !== "builtIn" || work.task.phase !== "main") return false;

  const { uses = "", with: inputs = {} } = work.task.step;
  const path = Object.entries(inputs).find(([name]) => name.toLowerCase() === "path")?.[1];
  return builtinInfo(uses)?.name === "actions/checkout" && ["", ".", "./"].includes(String(path ?? ""));
}

interface JobInRun {
  readonly plan: WorkflowPlan;
  readonly job: JobPlan;
  /** The files of the Git source, once the run has a commit. */
  readonly gitArtifact?: ArtifactRef | undefined;
}

/**
 * Returns the input that delivers the source, if the job gets it. Every Run of the job has this input, because any of
 * them can be the first to reach a Pod. The agent unpacks it only once.
 */
export function sourceInputs({ plan, job, gitArtifact }: JobInRun): RunArtifactInput[] {
  const ref = plan.source?.artifact ?? gitArtifact;
  return ref !== undefined && receivesSource(plan, job) ? [{ ref, path: initialPath, initial: true }] : [];
}

/**
 * Reports a Runtime that cannot read the job's source. A missing Runtime is not an error, because the job waits for it.
 */
export function checkSourceStore(
  context: JobInRun,
  runtime: StoreOwner | undefined,
): { readonly reason: "ArtifactStoreMismatch"; readonly message: string } | undefined {
  const [input] = sourceInputs(context);
  const why = input && runtime && whyUnreadable(input.ref, runtime);
  if (why === undefined) return undefined;

  const advice = "give the Runtime the artifactStore that has the source, or set `source: none` on the job";
  const message = `job "${context.job.id}" needs the Workflow's source, but ${why}; ${advice}`;
  return { reason: "ArtifactStoreMismatch", message };
}

/** Lists the stored sources of a workflow, and of all Workflows that it can call. */
export function storedSources(name: string, plan: WorkflowPlan): RunSources {
  const plans = new Map([[name, plan], ...calledPlans(plan.jobs.values())]);
  return [...plans].flatMap(([workflow, { source }]) =>
    source?.artifact ? { workflow, artifact: source.artifact, ...(source.commit && { commit: source.commit }) } : [],
  );
}

const placeholder: ArtifactRef = {
  name: "source",
  driver: "Filesystem",
  type: "Directory",
  location: { filesystem: { path: "runs/source_0/artifacts/content" } },
  sizeBytes: 0,
  digest: `sha256:${"0".repeat(64)}`,
};

/**
 * Lets a client validate a Workflow before it uploads the folder. An invalid `path` stays, so that validation reports
 * it.
 */
export function withPlaceholderSource(spec: WorkflowSpec): WorkflowSpec {
  const { path, ...source } = spec.source ?? {};
  if (typeof path !== "string" || path === "" || source.artifact !== undefined) return spec;
  return { ...spec, source: { ...source, artifact: placeholder } };
}
