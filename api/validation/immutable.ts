import { jsonEqual } from "#util/json.ts";
import type { Kind } from "../crd/kinds.ts";
import { type FieldError, fieldPath } from "../kubernetes/field-error.ts";
import { objectOf } from "./pod-template.ts";
import { forbidden } from "./rule.ts";

/**
 * Immutable spec fields that the CRD rules do not compare completely. Those rules ignore the order of lists that are
 * keyed by name, and compare only the shared keys of free-form maps. No rule compares the jobs of a WorkflowRun.
 */
const fields: Partial<Record<Kind, readonly string[]>> = {
  WorkflowRun: ["jobs", "inputs", "trial", "github", "caller", "scheduledTime"],
  WorkflowAction: ["retry"],
};

export function checkImmutable(kind: Kind, oldSpec: unknown, spec: unknown): FieldError[] {
  return (fields[kind] ?? [])
    .filter((field) => !jsonEqual(objectOf(oldSpec)[field], objectOf(spec)[field]))
    .map((field) => forbidden(fieldPath("spec", field), `${field} cannot be changed`, `Create a new ${kind} instead.`));
}
