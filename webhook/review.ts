import { type Kind, kinds } from "#api/crd/kinds.ts";
import type { FieldError } from "#api/field-error.ts";
import { jsonEqual } from "#api/json.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { validateCreate, validateUpdate } from "#api/validation/index.ts";
import type { Requester } from "#kube/requester.ts";
import { compilingAction, findingErrors } from "#workflows/compile-workflow.ts";
import { judgeBatch, judgeChunk } from "./batch.ts";
import { changedByYaml } from "./changed-by-yaml.ts";
import { judgeFunction, judgeReplica, nameClashErrors } from "./function.ts";
import { usageWarnings } from "./live-templates.ts";
import type { Lookups } from "./lookups.ts";
import { runtimeErrors } from "./run-runtime.ts";
import { judgeSchedule } from "./schedule-permission.ts";
import { judgeSnapshot } from "./session-snapshot.ts";
import { admitted, type Verdict, verdictOf } from "./verdict.ts";
import { workflowActionErrors } from "./workflow-action.ts";
import { workflowRunErrors } from "./workflow-run.ts";
import { judgeUse } from "./workspace-permission.ts";

/** A request to write a kruntimes object that has passed schema validation. */
export interface Review {
  readonly operation: "CREATE" | "UPDATE";
  readonly kind: Kind;
  readonly namespace: string;
  readonly object: KubeObject;
  /** Present for UPDATE. */
  readonly oldObject?: KubeObject;
  /** Absent if the request does not identify the user. */
  readonly requester?: Requester;
}

/** The dependencies of a decision. */
export interface ReviewDeps {
  readonly lookups: Lookups;
  /** User name of the controller, whose child Runs use the workspaces of their jobs without a review. */
  readonly controller: string;
}

/** Reports whether this is a kruntimes kind that {@link review} can validate. */
export const isOwnKind = (kind: string): kind is Kind => Object.hasOwn(kinds, kind);

/** Decides a request. The object itself is validated first, because an invalid object needs no lookups. */
export async function review(request: Review, deps: ReviewDeps): Promise<Verdict> {
  const { operation, kind, object, oldObject } = request;
  for (const judgeOwner of kind === "Run" ? [judgeReplica, judgeChunk] : []) {
    const verdict = judgeOwner(request, deps.controller);
    if (verdict.kind !== "admitted") return verdict;
  }
  if (operation === "UPDATE") {
    // Without the old object, immutability cannot be checked.
    if (oldObject === undefined) return { kind: "undecided", message: `the UPDATE of a ${kind} has no oldObject` };
    const errors = validateUpdate(kind, oldObject, object);
    if (errors.length === 0) errors.push(...(await newCompileErrors(kind, oldObject, object, deps.lookups)));
    return errors.length > 0 ? verdictOf(errors) : withReferences(request, deps.lookups);
  }
  const errors = validateCreate(kind, object);
  // The compiler would only repeat these errors in other words.
  if (errors.length === 0) errors.push(...(await compileErrors(kind, object, deps.lookups)));
  if (errors.length > 0) return verdictOf(errors);
  if (kind !== "Run") return withReferences(request, deps.lookups);
  return judgeRun(request.namespace, object as Run, request.requester, deps);
}

/** Runs the checks concurrently, each with its own timeout, so that the API server waits only for the slowest one. */
async function judgeRun(
  namespace: string,
  run: Run,
  requester: Requester | undefined,
  { lookups, controller }: ReviewDeps,
): Promise<Verdict> {
  const [use, ...found] = await Promise.all([
    // A session cannot use a workspace, so a Run needs at most one of these permissions.
    run.spec.workspace === undefined
      ? judgeSnapshot(run, namespace, requester, lookups)
      : judgeUse({ namespace, run, requester }, lookups, controller),
    runtimeErrors(run, namespace, lookups),
    nameClashErrors(run, namespace, lookups),
  ]);
  const errors = found.flat();
  if (use.kind === "admitted") return verdictOf(errors);
  return use.kind === "invalid" ? verdictOf([...use.errors, ...errors]) : use;
}

/**
 * Validates references. A WorkflowRun needs them now, and a template needs them eventually. They also declare the inputs of a
 * Retry.
 */
async function withReferences(request: Review, lookups: Lookups): Promise<Verdict> {
  const { operation, kind, namespace, object, oldObject } = request;
  if (kind === "Function") return judgeFunction(request, lookups);
  if (kind === "Batch") return judgeBatch(request, lookups);
  if (kind === "Workflow") {
    const { spec } = object as Workflow;
    if (oldObject !== undefined && jsonEqual((oldObject as Workflow).spec, spec)) return admitted;
    const scheduled = await judgeSchedule(object as Workflow, namespace, request.requester, lookups);
    if (scheduled.kind !== "admitted") return scheduled;
    return verdictOf([], [...changedByYaml(spec), ...(await usageWarnings(spec, namespace, lookups))]);
  }
  // A WorkflowRun's references are immutable and frozen.
  if (operation === "UPDATE") return admitted;
  if (kind === "WorkflowAction")
    return verdictOf(await workflowActionErrors(object as WorkflowAction, namespace, lookups));
  if (kind === "Action") return verdictOf([], changedByYaml((object as Action).spec));
  if (kind !== "WorkflowRun") return admitted;
  const run = object as WorkflowRun;
  return verdictOf(await workflowRunErrors(run, namespace, lookups), changedByYaml(run.spec));
}

/** Returns the errors that an update to a template introduces. Existing errors are ignored. */
async function newCompileErrors(
  kind: Kind,
  old: KubeObject,
  object: KubeObject,
  lookups: Lookups,
): Promise<readonly FieldError[]> {
  if (kind !== "Workflow" && kind !== "Action") return [];
  if (jsonEqual((old as Workflow | Action).spec, (object as Workflow | Action).spec)) return [];
  const before = await compileErrors(kind, old, lookups);
  // Ignore the messages, because they list alternatives that the update may change.
  const isOld = ({ path, type }: FieldError) => before.some((was) => was.path === path && was.type === type);
  return (await compileErrors(kind, object, lookups)).filter((error) => !isOld(error));
}

async function compileErrors(kind: Kind, object: KubeObject, lookups: Lookups): Promise<readonly FieldError[]> {
  switch (kind) {
    case "Workflow":
      return lookups.inSlices(findingErrors((object as Workflow).spec));
    case "WorkflowRun": {
      const { jobs } = (object as WorkflowRun).spec;
      return jobs === undefined ? [] : lookups.inSlices(findingErrors({ jobs }));
    }
    case "Action":
      return errorsOf(await lookups.inSlices(compilingAction((object as Action).spec)));
    default:
      return [];
  }
}

const errorsOf = (compiled: { ok: true } | { ok: false; errors: readonly FieldError[] }) =>
  compiled.ok ? [] : compiled.errors;
