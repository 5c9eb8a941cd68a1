import { invalid, required } from "#api/validation/rule.ts";
import type { Work } from "#util/work.ts";
import { under } from "../compile/field-error.ts";
import { checkArtifacts } from "../compile/references.ts";
import { compileResources, requestTemplates } from "../compile/resources.ts";
import { runtimeFor, runtimeName } from "../compile/runtime-name.ts";
import { compileSteps } from "../compile/steps.ts";
import { compileTemplate } from "../expressions/compile.ts";
import type { PlainJob } from "../plain/model.ts";
import type { StepPlan, StepsWork } from "../plan.ts";
import type { CompiledWork } from "../steps/kind.ts";
import type { JobCompileContext, JobKind } from "./kind.ts";

/** A job with `steps`, which run in sequence on one Runtime. */
export const stepsJob: JobKind<StepsWork> = {
  keys: {
    "runs-on": true,
    env: true,
    with: "Use env to set variables. The with field only passes inputs to a called Workflow.",
    outputs: true,
    source: true,
    identity: true,
    isolation: true,
    resources: true,
    timeout: true,
  },
  inheritsEnv: true,
  compile,
  templates: ({ runsOn, host, resources }) => [
    runsOn,
    ...(host ? [host.runsOn, host.image] : []),
    ...requestTemplates(resources),
  ],
};

function* compile(job: PlainJob, { id, path, scopes, workflow }: JobCompileContext): Work<CompiledWork<StepsWork>> {
  const { compileOptions, uses } = workflow;
  const specs = job.steps ?? [];
  const { resources, errors } = compileResources(job.resources, scopes.head, path);
  const isImage = job.container !== undefined;
  const at = under(path, isImage ? "container" : "runs-on");
  const name = job["runs-on"] && runtimeFor(job["runs-on"], isImage);
  if (name === undefined) {
    errors.push(required(at, `job "${id}" does not specify a Runtime`, "Set runs-on to the name of a Runtime."));
  }

  const { template: runsOn, errors: problems } = compileTemplate(name ?? "", scopes.head, at);
  errors.push(...problems);
  if (name !== undefined && runsOn.expressions.length === 0 && problems.length === 0) {
    const evaluated = runtimeName(runsOn, {});
    if (!evaluated.ok) errors.push(invalid(at, evaluated.message, "Use the name of a Runtime."));
  }

  const runtime = name === undefined || runsOn.expressions.length > 0 ? undefined : compileOptions.languageOf?.(name);
  const { steps, errors: stepErrors } = yield* compileSteps(specs, {
    path,
    runtime,
    scopes: scopes.step,
    uses,
    rulesVersion: compileOptions.rulesVersion,
  });
  errors.push(...stepErrors);
  const withArtifacts = steps.map((step): StepPlan => {
    const spec = specs[step.index];
    if (spec?.artifacts === undefined) return step;

    const { references, errors: artifactErrors } = checkArtifacts(spec, id, step.path, workflow, scopes.head);
    errors.push(...artifactErrors);
    return { ...step, artifacts: references };
  });
  const { isolation, identity } = job;
  const host = job.host === undefined ? undefined : compileTemplate(job.host, scopes.head, under(path, "runs-on"));
  const image = compileTemplate(job["runs-on"] ?? "", scopes.head, at).template;
  return {
    work: {
      kind: "steps",
      runsOn,
      ...(resources && { resources }),
      ...(isolation && { isolation }),
      ...(identity && { identity }),
      ...(isImage && { isImage }),
      // A stored Workflow from before release 0.2.0 can have an invalid runs-on next to a container. It is ignored.
      ...(host?.errors.length === 0 && { host: { runsOn: host.template, image } }),
      steps: withArtifacts,
    },
    errors,
  };
}
