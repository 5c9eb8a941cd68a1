import type { JobBatch } from "#api/kinds/job.ts";
import { checkDuration } from "#api/validation/duration.ts";
import { invalid, required } from "#api/validation/rule.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import type { Work } from "#util/work.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { compileSingleArtifact } from "../compile/references.ts";
import { compileResources, requestTemplates } from "../compile/resources.ts";
import { runtimeName } from "../compile/runtime-name.ts";
import { compileTemplate } from "../expressions/compile.ts";
import type { PlainJob } from "../plain/model.ts";
import type { BatchWork } from "../plan.ts";
import { languageOf } from "../script/language.ts";
import { onlyCommentErrors } from "../script/only-comment.ts";
import type { CompiledWork } from "../steps/kind.ts";
import type { JobCompileContext, JobKind } from "./kind.ts";

/** The outputs of every job with `batch`. */
export const batchOutputs = ["batch", "succeeded", "failed"] as const;

/** A job with `batch`, which runs a script for each item as a child Batch. */
export const batchJob: JobKind<BatchWork> = {
  keys: {
    "runs-on": true,
    env: true,
    with: "Use env to set variables. The with field only passes inputs to a called Workflow.",
    outputs: `Remove it. The job has the outputs ${batchOutputs.join(", ")}.`,
    source: true,
    identity: "Use a job with steps. The items of a Batch cannot have an identity.",
    isolation: true,
    resources: true,
    timeout: "Set batch.itemTimeout, or the timeout of the WorkflowRun.",
  },
  inheritsEnv: true,
  outputs: batchOutputs,
  compile,
  templates: ({ runsOn, items, resources }) =>
    [runsOn, items, ...requestTemplates(resources)].filter((each) => each !== undefined),
};

function* compile(job: PlainJob, { id, path, scopes, workflow }: JobCompileContext): Work<CompiledWork<BatchWork>> {
  yield;
  const {
    run,
    items: list,
    itemsFrom: from,
    "allow-empty": allowEmpty = false,
    artifacts,
    ...rest
  }: JobBatch = job.batch ?? { run: "" };
  const settings = {
    ...rest,
    ...(artifacts && { keepFiles: true, combine: true }),
    ...(job.isolation === "Pod" && { isolation: job.isolation }),
  };
  const at = under(path, "runs-on");
  const runsOn = compileTemplate(job["runs-on"] ?? "", scopes.head, at);
  const items = list === undefined ? undefined : compileTemplate(list, scopes.head, under(path, "batch", "items"));
  const { resources, errors: resourceErrors } = compileResources(job.resources, scopes.head, path);
  const errors: FieldError[] = [
    ...resourceErrors,
    ...runsOn.errors,
    ...(items?.errors ?? []),
    ...checkDuration(under(path, "batch", "itemTimeout"), settings.itemTimeout),
  ];
  // The CRD's rule does not apply to the definitions of a trial.
  if ([list, from, rest.completions].filter((field) => field !== undefined).length !== 1) {
    const message = "exactly one of items, itemsFrom and completions must be set";
    errors.push(invalid(under(path, "batch"), message, "Specify the items in one of these fields."));
  }

  if (job.isolation === "None") {
    errors.push(invalid(under(path, "isolation"), "a job with batch cannot set isolation to None", "Remove it."));
  }

  if (job["runs-on"] === undefined) {
    errors.push(required(at, `job "${id}" does not specify a Runtime`, "Set runs-on to the name of a Runtime."));
  } else if (runsOn.template.expressions.length === 0 && runsOn.errors.length === 0) {
    const evaluated = runtimeName(runsOn.template, {});
    if (!evaluated.ok) errors.push(invalid(at, evaluated.message, "Use the name of a Runtime."));
  }

  if (run.includes("${{")) {
    const advice = "Set a variable in the job's env, and read the variable in the script.";
    errors.push(invalid(under(path, "batch", "run"), "the script of a batch cannot contain expressions", advice));
  }

  const itemsFrom =
    from === undefined
      ? undefined
      : compileSingleArtifact(from, id, {
          sources: workflow,
          scope: scopes.head,
          path: under(path, "batch", "itemsFrom"),
          errors,
        });
  const isOldRun = hasFirstRules(workflow.compileOptions);
  const language = languageOf(run, workflow.compileOptions.languageOf?.(runsOn.template.text));
  if (!isOldRun) errors.push(...onlyCommentErrors(run, language, under(path, "batch", "run")));

  const pipefail = !isOldRun || (job.defaults?.run?.shell === "bash" && !run.startsWith("#!"));
  return {
    work: {
      kind: "batch",
      runsOn: runsOn.template,
      run,
      pipefail,
      allowEmpty,
      settings,
      ...(resources && { resources }),
      ...(items && { items: items.template }),
      ...(itemsFrom && { itemsFrom }),
    },
    errors,
  };
}
