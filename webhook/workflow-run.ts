import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, workflowSecrets } from "#api/labels.ts";
import { forbidden, invalid, tooLong } from "#api/validation/rule.ts";
import { jsonBytes } from "#util/json.ts";
import { type FieldError, formatErrors } from "#workflows/compile/field-error.ts";
import { findingErrors } from "#workflows/compile/workflow.ts";
import { checkoutWarnings } from "#workflows/git/checkout-warnings.ts";
import { inputValues, roundingErrors } from "#workflows/inputs/inputs.ts";
import { type Compiled, callOf, type WorkflowPlan } from "#workflows/plan.ts";
import { selectionErrors } from "#workflows/reuse/selection.ts";
import { type TemplateFinder, usedBy } from "#workflows/templates/collect-templates.ts";
import { unlistedReferenceErrors } from "#workflows/value-from/unlisted.ts";
import { changedByYaml } from "#workflows/warnings/changed-by-yaml.ts";
import { artifactWarnings } from "./artifact-warnings.ts";
import type { Check } from "./check.ts";
import { definitionWarnings } from "./definition-warnings.ts";
import { droppedApproverErrors } from "./dropped-approvers.ts";
import { compileLive } from "./live-templates.ts";
import type { Lookups } from "./lookups.ts";
import { controllingWorkflowRun } from "./ownership.ts";
import { submittedSchemaErrors, withSubmitted } from "./submitted-workflows.ts";
import { trialErrors, trialWarnings } from "./trial.ts";
import { admitted, verdictOf } from "./verdict.ts";

export const checkWorkflowRun: Check<WorkflowRun> = async (
  { object, namespace, requester },
  { lookups: stored, controller },
) => {
  if (object.metadata.annotations?.[annotations.restoredFrom] !== undefined) {
    // A restored run uses its archived definition, so its Workflow may have changed or been deleted.
    if (requester?.username === controller) return admitted;

    const message = `the annotation ${annotations.restoredFrom} is set by kruntimes; remove it to start a new run, or create a Retry action to continue the archived run`;
    return { kind: "forbidden", message };
  }

  const schemaErrors = [
    ...submittedSchemaErrors(object),
    ...droppedApproverErrors(object),
    ...(await trialErrors(object, stored)),
  ];
  if (schemaErrors.length > 0) return verdictOf(schemaErrors);

  const { lookups, unusedErrors } = withSubmitted(object, namespace, stored);
  const { jobs } = object.spec;
  const errors = jobs === undefined ? [] : await lookups.inSlices(findingErrors({ jobs }));
  if (errors.length > 0) return verdictOf(errors);

  const compiled = await compileWorkflowRun(object, namespace, lookups);
  if (compiled?.ok === false) return verdictOf(compiled.errors);

  const jobErrors = compiled === undefined ? [] : selectionErrors(compiled.plan, object.spec);
  if (jobErrors.length > 0) return verdictOf(jobErrors);

  const contextErrors = await githubContextErrors(object, compiled?.plan, (name) => lookups.workflow(namespace, name));
  if (contextErrors.length > 0) return verdictOf(contextErrors);
  // Nobody would see the rejection of a scheduled run. A step with an unlisted Secret fails instead.
  if (compiled !== undefined && requester?.username !== controller) {
    const unlisted = await unlistedReferenceErrors(compiled.plan, (name) => lookups.runtime(namespace, name));
    const rounded = roundingErrors(compiled.plan.inputs, object.spec.inputs ?? {}, "spec.inputs");
    if (unlisted.length > 0 || rounded.length > 0) return verdictOf([...unlisted, ...rounded]);
  }

  // A stored Workflow got these warnings when it was applied.
  const checkouts = compiled && (jobs ?? object.spec.trial) ? checkoutWarnings(compiled.plan) : [];
  const warnings = compiled === undefined ? [] : await artifactWarnings(compiled.plan, namespace, lookups);
  return verdictOf(unusedErrors(), [
    ...changedByYaml({ inputs: object.spec.inputs }),
    ...(jobs === undefined ? [] : definitionWarnings({ jobs })),
    ...trialWarnings(object),
    ...checkouts,
    ...warnings,
  ]);
};

/** Every step receives the context, so it must leave space for the step in a Run. */
const maxContextBytes = 128 * 1024;

type FindWorkflow = TemplateFinder["workflow"];

async function callsGithub(plan: WorkflowPlan, find: FindWorkflow): Promise<boolean> {
  const names = new Set([...plan.jobs.values()].flatMap((job) => callOf(job)?.workflow ?? []));
  for (const name of names) {
    const { github, jobs = {} } = (await find(name))?.spec ?? {};
    if (github !== undefined) return true;

    for (const called of usedBy(jobs).workflows) names.add(called);
  }

  return false;
}

async function githubContextErrors(
  { spec: { github } }: WorkflowRun,
  plan: WorkflowPlan | undefined,
  find: FindWorkflow,
): Promise<FieldError[]> {
  if (github === undefined) return [];
  if (plan === undefined || (plan.github === undefined && !(await callsGithub(plan, find)))) {
    const message = "only a run of a GitHub workflow, or of a Workflow that calls one, can have this field";
    return [forbidden("spec.github", message, "Remove it.")];
  }

  const path = "spec.github.context";
  if (Object.keys(github.context).some((name) => name.toLowerCase() === "token")) {
    const advice = `Add the key GITHUB_TOKEN to Secret ${workflowSecrets} instead.`;
    return [forbidden(`${path}.token`, "a WorkflowRun must not contain a token", advice)];
  }

  const bytes = jsonBytes(github.context);
  const message = `the context has ${bytes} bytes, but the limit is ${maxContextBytes}`;
  return bytes > maxContextBytes ? [tooLong(path, message, "Remove the fields that the workflow does not read.")] : [];
}

/**
 * Compiles a new WorkflowRun with the templates that it references. They must exist and be valid now, because they are
 * snapshotted immediately. A missing template would fail the run permanently, whereas a rejected object can be applied
 * again.
 */
export async function compileWorkflowRun(
  run: WorkflowRun,
  namespace: string,
  lookups: Pick<Lookups, "workflow" | "action" | "inSlices">,
): Promise<Compiled<WorkflowPlan> | undefined> {
  // A child run takes its Workflow from the top-level run's snapshot. The live Workflow may have changed since.
  if (controllingWorkflowRun(run) !== undefined) return undefined;

  const { jobs, workflowRef, inputs = {} } = run.spec;
  if (jobs !== undefined) return compileLive({ jobs }, namespace, lookups);

  const name = workflowRef?.name ?? "";
  const path = "spec.workflowRef.name";
  const workflow = await lookups.workflow(namespace, name);
  if (workflow === undefined) {
    const message = `there is no Workflow ${name} in namespace ${namespace}`;
    return { ok: false, errors: [invalid(path, message, "Create it before the WorkflowRun.")] };
  }

  const compiled = await compileLive(workflow.spec, namespace, lookups);
  if (!compiled.ok) {
    const message = `Workflow ${name} does not compile: ${formatErrors(compiled.errors, 3)}`;
    return {
      ok: false,
      errors: [invalid(path, message, "Fix the Workflow, or the Workflows and Actions that it uses.")],
    };
  }

  const values = inputValues(compiled.plan.inputs, inputs, `Workflow "${name}"`, "spec.inputs");
  return values.ok ? compiled : values;
}
