/**
 * Admission rules that need no other object: constraints that a schema cannot express, and unsupported fields. The
 * rules for a workflow's graph and expressions are elsewhere. Their errors have the same shape, and the caller appends
 * them.
 */

import { jsonEqual } from "#util/json.ts";
import { type Kind, kinds } from "../crd/kinds.ts";
import type { Batch } from "../kinds/batch.ts";
import type { FunctionResource } from "../kinds/function.ts";
import type { PersistentWorkspace } from "../kinds/persistent-workspace.ts";
import type { Run } from "../kinds/run.ts";
import type { Runtime } from "../kinds/runtime.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import type { KubeObject } from "../meta.ts";
import { newlyUnsupported, unsupported } from "../unsupported/index.ts";
import { checkAmounts, checkJobAmount } from "./amounts.ts";
import { batchAsRun, batchRules, inBatch, runChunk } from "./batch.ts";
import { functionRules, inTemplate, templateAsRun } from "./function.ts";
import { checkImmutable } from "./immutable.ts";
import { checkName } from "./name.ts";
import type { Rule } from "./rule.ts";
import {
  runCache,
  runDurations,
  runEnvironment,
  runInstall,
  runIsolation,
  runPaths,
  runResources,
  runSharing,
} from "./run.ts";
import { runAffinity } from "./run-affinity.ts";
import { runFunction } from "./run-function.ts";
import { runSource } from "./run-source.ts";
import {
  runtimeCapacity,
  runtimeDefaultRequests,
  runtimeDurations,
  runtimeServiceAccount,
  runtimeSudo,
  runtimeVolumes,
} from "./runtime.ts";
import { runtimeAgent } from "./runtime-agent.ts";
import { runtimeBucket } from "./runtime-bucket.ts";
import { runtimeContainers } from "./runtime-containers.ts";
import { runtimeIdentity, runtimeProgramAccount } from "./runtime-identity.ts";
import { runtimePod } from "./runtime-pod.ts";
import { specDepth, specSize } from "./size.ts";
import { workflowRunDurations } from "./workflow-run-durations.ts";

type WithSpec = KubeObject & { readonly spec: unknown };

const runRules: readonly Rule<Run>[] = [
  runSource,
  runEnvironment,
  runPaths,
  runResources,
  runAffinity,
  runDurations,
  runFunction,
  runIsolation,
  runSharing,
  runCache,
  runInstall,
  runChunk,
];
const runtimeRules: readonly Rule<Runtime>[] = [
  runtimeContainers,
  runtimePod,
  runtimeVolumes,
  runtimeSudo,
  runtimeAgent,
  runtimeIdentity,
  runtimeProgramAccount,
  runtimeServiceAccount,
  runtimeBucket,
  runtimeCapacity,
  runtimeDefaultRequests,
  runtimeDurations,
];
const templateRule: Rule<FunctionResource> = (object) =>
  runRules.flatMap((rule) => rule(templateAsRun(object))).map(inTemplate);
const programRule: Rule<Batch> = (object) => runRules.flatMap((rule) => rule(batchAsRun(object))).map(inBatch);
const workflowRunRules: readonly Rule<WorkflowRun>[] = [workflowRunDurations];
const workspaceRequests: Rule<PersistentWorkspace> = ({ spec }) =>
  checkAmounts(["spec", "pod", "requests"], spec.pod?.requests, checkJobAmount);

/** The kinds that have additional rules. */
const rulesOf: Partial<Record<Kind, readonly Rule<never>[]>> = {
  Run: runRules,
  Runtime: runtimeRules,
  Function: [...functionRules, templateRule],
  Batch: [...batchRules, programRule],
  WorkflowRun: workflowRunRules,
  PersistentWorkspace: [workspaceRequests],
};

/** The schema has already been validated, so the object has the type of its kind. */
const kindErrors = (kind: Kind, object: WithSpec): readonly FieldError[] =>
  rulesOf[kind]?.flatMap((rule) => rule(object as never)) ?? [];

function specErrors(kind: Kind, object: WithSpec): FieldError[] {
  return [...specSize(object), ...kindErrors(kind, object)];
}

/** Returns all errors in a new object. The object has already passed its schema and the CEL rules of its CRD. */
export function validateCreate(kind: Kind, object: KubeObject): FieldError[] {
  if (!hasSpec(object)) return [];

  const deep = specDepth(object);
  if (deep.length > 0) return [...deep];
  return [...checkName(kinds[kind], object), ...unsupported(kind, object), ...specErrors(kind, object)];
}

/**
 * Returns the errors that an update introduces. Existing errors are ignored, so that an object that predates a rule can
 * still have its finalizer removed or be fixed step by step.
 */
export function validateUpdate(kind: Kind, old: KubeObject, object: KubeObject): FieldError[] {
  if (!hasSpec(old) || !hasSpec(object) || jsonEqual(old.spec, object.spec)) return [];

  const deep = specDepth(object);
  if (deep.length > 0) return [...deep];

  const before = specErrors(kind, old);
  return [
    ...checkImmutable(kind, old.spec, object.spec),
    ...newlyUnsupported(kind, old, object),
    ...specErrors(kind, object).filter((error) => !before.some((was) => jsonEqual(was, error))),
  ];
}

function hasSpec(object: KubeObject): object is WithSpec {
  return "spec" in object;
}
