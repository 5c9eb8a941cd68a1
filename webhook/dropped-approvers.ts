import type { KubeObject } from "#api/meta.ts";
import { isObject } from "#util/json.ts";
import { emptyApproverErrors } from "#workflows/approvers.ts";
import { type FieldError, under } from "#workflows/field-error.ts";
import { membersOf } from "#workflows/written-values.ts";

const lastApplied = "kubectl.kubernetes.io/last-applied-configuration";

/** `kubectl apply` removes empty keys before it sends an object. Only its annotation shows that a gate was meant to have approvers. */
export function droppedApproverErrors(object: KubeObject, oldObject?: KubeObject): FieldError[] {
  const manifest = object.metadata.annotations?.[lastApplied];
  if (!manifest?.includes('"approvers"') || manifest === oldObject?.metadata.annotations?.[lastApplied]) return [];
  return membersOf(jobsOf(manifest)).flatMap(([id, job]) => {
    const steps: unknown[] = isObject(job) && Array.isArray(job.steps) ? job.steps : [];
    return steps.flatMap((step, index) =>
      isObject(step) && isObject(step.suspend)
        ? emptyApproverErrors(step.suspend.approvers, under("spec.jobs", id, "steps", index, "suspend", "approvers"))
        : [],
    );
  });
}

function jobsOf(manifest: string): unknown {
  try {
    return JSON.parse(manifest)?.spec?.jobs;
  } catch {
    // kubectl did not write this annotation.
    return undefined;
  }
}
