/** The admission rules for Functions that need the requester or other objects. */
import type { FieldError } from "#api/field-error.ts";
import { controllingFunction } from "#api/functions.ts";
import { jsonEqual } from "#api/json.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { KubeObject } from "#api/meta.ts";
import { isTerminal } from "#api/runs.ts";
import { inTemplate, templateAsRun } from "#api/validation/function.ts";
import { duplicate } from "#api/validation/rule.ts";
import { asError } from "#kube/outcome.ts";
import type { Requester } from "#kube/requester.ts";
import type { Lookups } from "./lookups.ts";
import { runtimeErrors } from "./run-runtime.ts";
import { admitted, type Verdict, verdictOf } from "./verdict.ts";

export interface Write {
  readonly namespace: string;
  readonly object: KubeObject;
  readonly oldObject?: KubeObject;
  readonly requester?: Requester;
}

/** The controller creates the replicas, so the template is reviewed as if its author created the Run. */
export async function judgeFunction(request: Write, lookups: Lookups): Promise<Verdict> {
  const [object, old] = [request.object as FunctionResource, request.oldObject as FunctionResource | undefined];
  if (old !== undefined && jsonEqual(old.spec.template, object.spec.template)) return admitted;
  const [permission, errors, namesake] = await Promise.all([
    judgePermission("spec.template", request, lookups),
    runtimeErrors(templateAsRun(object), request.namespace, lookups),
    old === undefined && object.metadata.name ? lookups.run(request.namespace, object.metadata.name) : undefined,
  ]);
  if (permission.kind !== "admitted") return permission;
  const isShadowed = namesake !== undefined && getsCalls(namesake);
  const warning = `the function Run "${object.metadata.name}" receives the calls to this name for as long as it is ready; delete the Run when the Function is ready`;
  return verdictOf(errors.map(inTemplate), isShadowed ? [warning] : []);
}

/** Checks that the requester may create the Runs that the controller will create for `what`. */
export async function judgePermission(
  what: string,
  { namespace, requester }: Write,
  lookups: Lookups,
): Promise<Verdict> {
  const needs = `${what} requires permission to create runs in namespace ${namespace}`;
  try {
    if (requester !== undefined && (await lookups.mayStart(requester, namespace, "runs")).allowed) return admitted;
    return { kind: "forbidden", message: `${needs}; ask your administrator for that permission` };
  } catch (error) {
    const message = `${needs}, but the permission could not be checked: ${asError(error).message}`;
    return { kind: "undecided", message };
  }
}

const getsCalls = ({ spec, status }: Run): boolean =>
  spec.mode?.function !== undefined && spec.termination === undefined && !isTerminal(status?.phase);

/** A new function Run must not take over the calls of an existing Function. */
export async function nameClashErrors(run: Run, namespace: string, lookups: Lookups): Promise<FieldError[]> {
  const { name } = run.metadata;
  const mayClash = name && getsCalls(run) && controllingFunction(run) === undefined;
  if (!mayClash || (await lookups.function(namespace, name)) === undefined) return [];
  const advice = "Change the Function instead, or give the Run another name.";
  return [duplicate("metadata.name", `Function ${name} already receives the calls to this name`, advice)];
}

/** Routers send a Function's calls to every Run that it controls, so only the controller may create such a Run. */
export function judgeReplica({ object, oldObject, requester }: Write, controller: string): Verdict {
  const owner = controllingFunction(object);
  const isNew = owner !== undefined && owner.uid !== (oldObject && controllingFunction(oldObject)?.uid);
  if (!isNew || requester?.username === controller) return admitted;
  return {
    kind: "forbidden",
    message: `only the kruntimes controller may make a Run a replica of Function ${owner.name}; remove the ownerReference, or scale the Function`,
  };
}
