/** Assembles admission from the checks of the core and the add-ons. */

import type { Kind } from "#api/crd/kinds.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import { validateCreate, validateUpdate } from "#api/validation/index.ts";
import { checkBatch, checkChunkOwner } from "./batch.ts";
import { allOf, type Check, onCreate, type Review, type ReviewDeps } from "./check.ts";
import { checkFunction, checkNameClash, checkReplicaOwner } from "./function.ts";
import { warnOfInertFields } from "./inert-fields.ts";
import { checkRetryArtifacts, checkRunArtifacts } from "./input-artifacts.ts";
import { checkIsolatedWorkspace } from "./isolated-workspace.ts";
import { checkLostInputs, checkLostRetryInputs, checkLostWorkflowInputs } from "./lost-artifacts.ts";
import { checkRestored } from "./restored.ts";
import { checkReuse } from "./reuse.ts";
import { checkRuntime } from "./run-runtime.ts";
import { checkRestore, checkSave } from "./saved-workspace.ts";
import { checkSnapshot } from "./session-snapshot.ts";
import { checkSubmittedSources, checkWorkflowSource } from "./source-reference.ts";
import { checkStoreChange } from "./store-change.ts";
import { admitted, type Verdict, verdictOf } from "./verdict.ts";
import { checkWorkflowAction } from "./workflow-action.ts";
import { checkWorkflowRun } from "./workflow-run.ts";
import { checkAction, checkWorkflow } from "./workflow-template.ts";
import { checkWorkspace } from "./workspace-permission.ts";

/** The kinds that need more than the rules in `api/validation/`. Immutable references are checked only on creation. */
const checks: Partial<Record<Kind, Check<never>>> = {
  Run: onCreate<Run>(checkWorkspace, checkSnapshot, checkRuntime, checkNameClash, checkLostInputs),
  Runtime: checkStoreChange,
  Function: checkFunction,
  Batch: onCreate<Batch>(checkBatch, checkLostInputs),
  PersistentWorkspace: (request: Review<never>, deps) =>
    (request.operation === "UPDATE" ? checkSave : onCreate(checkIsolatedWorkspace, checkRestore))(request, deps),
  Workflow: allOf(checkWorkflowSource, checkWorkflow),
  Action: checkAction,
  WorkflowRun: allOf(
    warnOfInertFields,
    onCreate(checkReuse, checkRunArtifacts, checkLostWorkflowInputs, checkSubmittedSources, checkWorkflowRun),
  ),
  WorkflowAction: onCreate(checkRetryArtifacts, checkLostRetryInputs, checkWorkflowAction),
};

/** Decides a request. The object itself is validated first, because an invalid object needs no lookups. */
export async function review(request: Review, deps: ReviewDeps): Promise<Verdict> {
  const { operation, kind, object, oldObject } = request;
  for (const checkOrigin of kind === "Run" ? [checkRestored, checkReplicaOwner, checkChunkOwner] : [checkRestored]) {
    const verdict = checkOrigin(request, deps.controller);
    if (verdict.kind !== "admitted") return verdict;
  }

  // Without the old object, immutability cannot be checked.
  if (operation === "UPDATE" && oldObject === undefined)
    return { kind: "undecided", message: `the UPDATE of a ${kind} has no oldObject` };

  const errors =
    operation === "UPDATE" && oldObject ? validateUpdate(kind, oldObject, object) : validateCreate(kind, object);
  if (errors.length > 0) return verdictOf(errors);
  // The object has passed its schema, so it has the type of its kind.
  return checks[kind]?.(request as Review<never>, deps) ?? admitted;
}
