import { inputArtifacts } from "#api/artifacts/input-artifacts.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { under } from "#workflows/compile/field-error.ts";
import { type Check, checkCreatePermission } from "./check.ts";
import { admitted } from "./verdict.ts";

/**
 * The controller copies an artifact input into the Runs of steps, and a reference can point to anything that the
 * namespace has stored. Therefore, only a user who could create such a Run directly may supply one.
 */
const checkReferences =
  <T extends WorkflowRun | WorkflowAction>(
    path: string,
    inputsOf: (object: T) => WorkflowRun["spec"]["inputs"],
  ): Check<T> =>
  async (request, { lookups, controller }) => {
    const [name] = inputArtifacts(inputsOf(request.object))[0] ?? [];
    if (name === undefined || request.requester?.username === controller) return admitted;
    return checkCreatePermission(`passing an artifact in ${under(path, name)}`, "runs", request, lookups);
  };

export const checkRunArtifacts = checkReferences<WorkflowRun>("spec.inputs", ({ spec }) => spec.inputs);
export const checkRetryArtifacts = checkReferences<WorkflowAction>(
  "spec.retry.inputs",
  ({ spec }) => spec.retry?.inputs,
);
