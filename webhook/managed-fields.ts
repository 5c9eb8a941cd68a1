/**
 * Takes `metadata.managedFields` from new Runs. An API server keeps no such record for an object that has none, until somebody
 * applies to it (SkipNonAppliedManager of k8s.io/apimachinery). For a short Run the record is half of the object, and a quarter of
 * what the server spends on its status writes.
 */
import type { Review } from "./review.ts";

/** Returns the JSON Patch operations that remove the record. */
export function trimManagedFields(review: Review): readonly object[] {
  return isUnapplied(review) ? [{ op: "remove", path: "/metadata/managedFields" }] : [];
}

/** Who creates by server-side apply needs the record: by it the next apply removes what the file no longer has. */
function isUnapplied(review: Review): boolean {
  if (review.operation !== "CREATE" || review.kind !== "Run") return false;
  // This comes before the schema is checked.
  const { managedFields }: { readonly managedFields?: unknown } = Object(review.object.metadata);
  return Array.isArray(managedFields) && managedFields.every((entry) => Object(entry).operation === "Update");
}
