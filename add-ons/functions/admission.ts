/** The admission rules for Functions that need the requester or other objects. */

import { controllingFunction } from "#api/functions/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { inTemplate, templateAsRun } from "#api/validation/function.ts";
import { duplicate } from "#api/validation/rule.ts";
import { jsonEqual } from "#util/json.ts";
import { type Check, checkCreatePermission, type Review } from "#webhook/check.ts";
import { runtimeErrors } from "#webhook/run-runtime.ts";
import { admitted, type Verdict, verdictOf } from "#webhook/verdict.ts";

/** The controller creates the replicas, so the template is reviewed as if its author created the Run. */
export const checkFunction: Check<FunctionResource> = async (request, { lookups }) => {
  const { object, oldObject: old } = request;
  if (old !== undefined && jsonEqual(old.spec.template, object.spec.template)) return admitted;

  const [permission, errors, sameNamedRun] = await Promise.all([
    checkCreatePermission("spec.template", "runs", request, lookups),
    runtimeErrors(templateAsRun(object), request.namespace, lookups),
    old === undefined && object.metadata.name ? lookups.run(request.namespace, object.metadata.name) : undefined,
  ]);
  if (permission.kind !== "admitted") return permission;

  const isShadowed = sameNamedRun !== undefined && receivesCalls(sameNamedRun);
  const warning = `the function Run "${object.metadata.name}" receives the calls to this name for as long as it is ready; delete the Run when the Function is ready`;
  return verdictOf(errors.map(inTemplate), isShadowed ? [warning] : []);
};

const receivesCalls = ({ spec, status }: Run): boolean =>
  spec.mode?.function !== undefined && spec.termination === undefined && !isTerminal(status?.phase);

/** A new function Run must not take over the calls of an existing Function. */
export const checkNameClash: Check<Run> = async ({ object: run, namespace }, { lookups }) => {
  const { name } = run.metadata;
  const mayClash = name && receivesCalls(run) && controllingFunction(run) === undefined;
  if (!mayClash || (await lookups.function(namespace, name)) === undefined) return admitted;

  const advice = "Change the Function instead, or give the Run another name.";
  return verdictOf([duplicate("metadata.name", `Function ${name} already receives the calls to this name`, advice)]);
};

/** Routers send a Function's calls to every Run that it controls, so only the controller may create such a Run. */
export function checkReplicaOwner({ object, oldObject, requester }: Review, controller: string): Verdict {
  const owner = controllingFunction(object);
  const isNew = owner !== undefined && owner.uid !== (oldObject && controllingFunction(oldObject)?.uid);
  if (!isNew || requester?.username === controller) return admitted;
  return {
    kind: "forbidden",
    message: `only the kruntimes controller may make a Run a replica of Function ${owner.name}; remove the ownerReference, or scale the Function`,
  };
}
