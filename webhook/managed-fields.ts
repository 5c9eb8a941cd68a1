/**
 * Removes `metadata.managedFields` from new Runs. An API server does not track fields for an object without managedFields until
 * it is applied (SkipNonAppliedManager in k8s.io/apimachinery). For a short Run, managedFields are half of the object and a
 * quarter of the cost of its status writes.
 */
import type { Review } from "./check.ts";

/** Returns the JSON Patch operations that remove the record. */
export function trimManagedFields(review: Review): readonly object[] {
  return isUnapplied(review) ? [{ op: "remove", path: "/metadata/managedFields" }] : [];
}

/** Server-side apply needs managedFields, so that the next apply can remove fields that the file no longer has. */
function isUnapplied(review: Review): boolean {
  if (review.operation !== "CREATE" || review.kind !== "Run") return false;
  // This runs before schema validation.
  const { managedFields }: { readonly managedFields?: unknown } = Object(review.object.metadata);
  return Array.isArray(managedFields) && managedFields.every((entry) => Object(entry).operation === "Update");
}
