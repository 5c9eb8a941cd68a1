import type { Batch } from "#api/kinds/batch.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { queueAnnotations } from "#api/runs/queue-order.ts";
import { withJobCounts } from "#api/workflows/summary.ts";
import type { Selection, Watchable } from "../protocol.ts";
import { resourceOf } from "../watchable.ts";
import type { ResourceAttributes } from "./permissions.ts";

/** Returns the permissions that a user needs to watch a selection. */
export function permissionsFor({ resource, namespace, name }: Selection): ResourceAttributes[] {
  const { group, plural } = resourceOf(resource);
  const where = { group, resource: plural, ...(namespace && { namespace }), ...(name && { name }) };
  return ["list", "watch"].map((verb) => ({ ...where, verb }));
}

/**
 * Trims an object to the fields that lists show. Jobs, scripts and outputs make up most of its size, and lists do not
 * use them.
 */
export function trimForList(resource: Watchable, object: KubeObject): KubeObject {
  const { annotations = {}, ...metadata } = object.metadata;
  if (resource === "workflowruns") {
    const { spec, status } = object as WorkflowRun;
    const { jobs: _jobs, github: _github, ...restOfSpec } = spec;
    const { jobs, outputs: _outputs, ...restOfStatus } = withJobCounts(status ?? { phase: "Pending" as const });
    const gates = jobs && openGates(jobs);
    return {
      ...object,
      metadata,
      spec: restOfSpec,
      status: { ...restOfStatus, ...gates },
    } as KubeObject;
  }

  if (resource === "runs") {
    const { spec, status } = object as Run;
    const { source: _source, env: _env, artifactInputs: _inputs, install: _install, ...restOfSpec } = spec;
    const { outputs: _outputs, artifactRefs: _refs, ...restOfStatus } = status ?? { phase: "Pending" as const };
    const kept = Object.fromEntries(Object.entries(annotations).filter(([key]) => queueAnnotations.includes(key)));
    return {
      ...object,
      metadata: { ...metadata, annotations: kept },
      spec: restOfSpec,
      status: restOfStatus,
    } as KubeObject;
  }

  if (resource === "functions") {
    const { spec } = object as FunctionResource;
    const { runtime, mode } = spec.template.spec;
    return { ...object, metadata, spec: { ...spec, template: { spec: { runtime, mode } } } } as KubeObject;
  }

  if (resource === "batches") {
    const { spec, status } = object as Batch;
    const { ledger: _ledger, completedIndexes: _completed, failedIndexes: _failed, ...rest } = status ?? {};
    return { ...object, metadata, spec: { runtime: spec.runtime }, status: rest } as KubeObject;
  }

  return object;
}

/**
 * Returns only the waiting gates, as `{ jobs }`, so that users can find them in a list. Returns undefined if no gate is
 * waiting.
 */
function openGates(jobs: NonNullable<WorkflowRunStatus["jobs"]>): Pick<WorkflowRunStatus, "jobs"> | undefined {
  const isOpen = ({ phase }: { readonly phase: string }) => phase === "Suspended";
  const open = Object.entries(jobs).flatMap(([id, { phase, steps = [] }]) => {
    const gates = steps.filter(isOpen).map(({ name, message, gate, startTime }) => ({
      name,
      phase: "Suspended" as const,
      ...(message !== undefined && { message }),
      ...(gate !== undefined && { gate }),
      ...(startTime !== undefined && { startTime }),
    }));
    return gates.length === 0 ? [] : [[id, { phase, steps: gates }] as const];
  });
  return open.length === 0 ? undefined : { jobs: Object.fromEntries(open) };
}
