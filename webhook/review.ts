/** Assembles admission from the checks of the core and the add-ons. */

import type { Kind } from "#api/crd/kinds.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { validateCreate, validateUpdate } from "#api/validation/index.ts";
import { allOf, type Check, onCreate, type Review, type ReviewDeps, type WebhookAddOn } from "./check.ts";
import { warnOfInertFields } from "./inert-fields.ts";
import { checkRetryArtifacts, checkRunArtifacts } from "./input-artifacts.ts";
import { checkIsolatedWorkspace } from "./isolated-workspace.ts";
import { checkLongNumbers } from "./long-numbers.ts";
import { checkLostInputs, checkLostRetryInputs, checkLostWorkflowInputs } from "./lost-artifacts.ts";
import { checkRestored } from "./restored.ts";
import { checkReuse } from "./reuse.ts";
import { checkRuntime } from "./run-runtime.ts";
import { checkRestore, checkSave } from "./saved-workspace.ts";
import { checkSubmittedSources, checkWorkflowSource } from "./source-reference.ts";
import { checkStoreChange } from "./store-change.ts";
import { type Verdict, verdictOf } from "./verdict.ts";
import { checkWorkflowAction } from "./workflow-action.ts";
import { checkWorkflowRun } from "./workflow-run.ts";
import { checkAction, checkWorkflow } from "./workflow-template.ts";
import { checkWorkspace } from "./workspace-permission.ts";

/** The kinds that need more than the rules in `api/validation/`. Immutable references are checked only on creation. */
const checks: Partial<Record<Kind, Check<never>>> = {
  Run: onCreate<Run>(checkWorkspace, checkRuntime, checkLostInputs),
  Runtime: checkStoreChange,
  PersistentWorkspace: (request: Review<never>, deps) =>
    (request.operation === "UPDATE" ? checkSave : onCreate(checkIsolatedWorkspace, checkRestore))(request, deps),
  Workflow: allOf<Workflow>(checkLongNumbers, checkWorkflowSource, checkWorkflow),
  Action: allOf<Action>(checkLongNumbers, checkAction),
  WorkflowRun: allOf(
    warnOfInertFields,
    onCreate<WorkflowRun>(
      checkLongNumbers,
      checkReuse,
      checkRunArtifacts,
      checkLostWorkflowInputs,
      checkSubmittedSources,
      checkWorkflowRun,
    ),
  ),
  WorkflowAction: onCreate<WorkflowAction>(
    checkLongNumbers,
    checkRetryArtifacts,
    checkLostRetryInputs,
    checkWorkflowAction,
  ),
};

export interface AdmissionDeps extends ReviewDeps {
  readonly addOns: readonly WebhookAddOn[];
}

/** Decides a request. The object itself is validated first, because an invalid object needs no lookups. */
export async function review(request: Review, deps: AdmissionDeps): Promise<Verdict> {
  const { operation, kind, object, oldObject } = request;
  const ownerChecks = kind === "Run" ? deps.addOns.flatMap(({ checkRunOwner }) => checkRunOwner ?? []) : [];
  for (const checkOrigin of [checkRestored, ...ownerChecks]) {
    const verdict = checkOrigin(request, deps.controller);
    if (verdict.kind !== "admitted") return verdict;
  }

  // Without the old object, immutability cannot be checked.
  if (operation === "UPDATE" && oldObject === undefined)
    return { kind: "undecided", message: `the UPDATE of a ${kind} has no oldObject` };

  const errors =
    operation === "UPDATE" && oldObject ? validateUpdate(kind, oldObject, object) : validateCreate(kind, object);
  if (errors.length > 0) return verdictOf(errors);

  const ofKind = [checks, ...deps.addOns.map((addOn) => addOn.checks)].flatMap((byKind) => byKind[kind] ?? []);
  // The object has passed its schema, so it has the type of its kind.
  return allOf(...ofKind)(request as Review<never>, deps);
}
