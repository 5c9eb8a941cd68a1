/** Determines the requests and limits of a job's Runs. */

import type { Limits } from "#api/kinds/limits.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { amountOf, type Quantities } from "#api/kubernetes/quantity.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { noStepEnded } from "#machines/work/derive.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { evaluateRequests } from "#workflows/compile/resources.ts";
import { type BatchWork, chainOf } from "#workflows/plan.ts";
import { type JobContext, jobValuesOf } from "./context.ts";
import { getsOwnPod, ownWorkspace } from "./workspace.ts";

type ResourcesResult =
  | { readonly ok: true; readonly resources?: RunSpec["resources"] }
  | { readonly ok: false; readonly message: string };

/** The steps of an isolated job request nothing, because the job's requests have already sized its Pod. */
export function stepResources(context: JobContext, runtimeName: string): ResourcesResult {
  const plan = chainOf(context.job)?.resources;
  const declaredRequests = evaluateRequests(plan, () => jobValuesOf(context));
  if (!declaredRequests.ok) return declaredRequests;

  const runtime = context.runtimeOf(runtimeName);
  const workspace = ownWorkspace(context);
  const { savedFiles, steps = [] } = context.jobStatus;
  if (workspace ? hasIsolatedPod(workspace) : savedFiles === undefined && getsOwnPod(context, runtimeName))
    return toResult({}, limitsFor(declaredRequests.requests, plan?.limits, runtime));

  // New defaults might never fit on the Pod that a job already has.
  const wasPlaced = workspace?.status?.boundPod !== undefined || savedFiles !== undefined || !noStepEnded(steps);
  const defaults = wasPlaced
    ? context.earlierRequests?.(workspaceNameOf(context.run, context.job.id, context.jobStatus))
    : runtime?.spec.defaultJobRequests;
  const requests = { ...defaults, ...declaredRequests.requests };
  return toResult(requests, limitsFor(requests, plan?.limits, runtime));
}

export function batchResources(context: JobContext, { resources }: BatchWork, runtimeName: string): ResourcesResult {
  const declaredRequests = evaluateRequests(resources, () => jobValuesOf(context));
  if (!declaredRequests.ok) return declaredRequests;

  const runtime = context.runtimeOf(runtimeName);
  const requests = { ...runtime?.spec.defaultJobRequests, ...declaredRequests.requests };
  return toResult(requests, limitsFor(requests, resources?.limits, runtime));
}

/** The Runtime's default limit must not fail a job for using the memory that it has requested. */
function limitsFor(
  requests: Quantities,
  declaredLimits: Limits | undefined,
  runtime: Runtime | undefined,
): Limits | undefined {
  const defaultLimit = runtime?.spec.defaultLimits?.memory;
  if (requests.memory === undefined || defaultLimit === undefined) return declaredLimits;

  const bytes = amountOf("memory", requests.memory) ?? 0;
  return bytes > (amountOf("memory", defaultLimit) ?? 0)
    ? { memory: String(bytes), ...declaredLimits }
    : declaredLimits;
}

function toResult(requests: Quantities, limits: Limits | undefined): ResourcesResult {
  const resources = { ...(Object.keys(requests).length > 0 && { requests }), ...(limits && { limits }) };
  return { ok: true, ...(Object.keys(resources).length > 0 && { resources }) };
}
