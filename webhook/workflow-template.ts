/** The admission rules for Workflows and Actions. */

import { importedFrom } from "#api/github/repository.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { FieldError } from "#api/kubernetes/field-error.ts";
import { jsonEqual } from "#util/json.ts";
import { compilingAction, findingErrors } from "#workflows/compile/workflow.ts";
import { automaticTrigger } from "#workflows/plain/triggers.ts";
import { changedByYaml } from "#workflows/warnings/changed-by-yaml.ts";
import { type Check, checkCreatePermission, type Review } from "./check.ts";
import { definitionWarnings } from "./definition-warnings.ts";
import { droppedApproverErrors } from "./dropped-approvers.ts";
import { usageWarnings } from "./live-templates.ts";
import { checkScheduledUse } from "./scheduled-use.ts";
import { admitted, verdictOf } from "./verdict.ts";

export const checkWorkflow: Check<Workflow> = async (request, { lookups }) => {
  const { spec } = request.object;
  const dropped = droppedApproverErrors(request.object, request.oldObject);
  if (dropped.length > 0) return verdictOf(dropped);
  if (jsonEqual(request.oldObject?.spec, spec)) return admitted;

  const errors = await newErrors(request, (workflow) => lookups.inSlices(findingErrors(workflow.spec)));
  if (errors.length > 0) return verdictOf(errors);

  const trigger = automaticTrigger(spec);
  if (trigger !== undefined) {
    const verdict = await checkCreatePermission(`spec.on.${trigger}`, "workflowruns", request, lookups);
    if (verdict.kind === "forbidden") return { ...verdict, message: `${verdict.message}, or remove the ${trigger}` };
    if (verdict.kind !== "admitted") return verdict;
  } else {
    const verdict = await checkScheduledUse(request, lookups);
    if (verdict.kind !== "admitted") return verdict;
  }

  return verdictOf(
    [],
    [
      ...definitionWarnings(spec),
      ...repositoryWarnings(request),
      ...(await usageWarnings(spec, request.namespace, lookups)),
    ],
  );
};

export const checkAction: Check<Action> = async (request, { lookups }) => {
  const { operation, object, oldObject } = request;
  if (jsonEqual(oldObject?.spec, object.spec)) return admitted;

  const errors = await newErrors(request, async ({ spec }) => {
    const compiled = await lookups.inSlices(compilingAction(spec));
    return compiled.ok ? [] : compiled.errors;
  });
  if (errors.length > 0) return verdictOf(errors);

  const verdict = await checkScheduledUse(request, lookups);
  if (verdict.kind !== "admitted") return verdict;
  return verdictOf([], operation === "CREATE" ? changedByYaml(object.spec) : []);
};

/** Returns the compiler errors that a request introduces. Existing errors are ignored. */
async function newErrors<T extends Workflow | Action>(
  { object, oldObject }: Review<T>,
  compile: (template: T) => Promise<readonly FieldError[]>,
): Promise<readonly FieldError[]> {
  const before = oldObject === undefined ? [] : await compile(oldObject);
  // Ignore the messages, because they list alternatives that the update may change.
  const isOld = ({ path, type }: FieldError) =>
    before.some((previous) => previous.path === path && previous.type === type);
  return (await compile(object)).filter((error) => !isOld(error));
}

/** This is not an error, because a repository can be renamed. */
function repositoryWarnings({ object, oldObject }: Review<Workflow>): string[] {
  const before = oldObject && importedFrom(oldObject.spec);
  const after = importedFrom(object.spec);
  if (before === undefined || after === undefined || before === after) return [];
  return [`this Workflow of ${after} replaces a Workflow of ${before}; to keep both, give them different names`];
}
