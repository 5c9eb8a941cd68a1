import type { ObjectMeta } from "../meta.ts";

/**
 * Returns the object with a new status, and sets `observedGeneration` so that readers can check whether the status
 * reflects the current spec (Kubernetes API conventions).
 */
export function withStatus<T extends { readonly metadata: ObjectMeta }, S extends object>(
  object: T,
  status: S,
): T & { status: S & { observedGeneration?: number } } {
  const { generation } = object.metadata;
  return { ...object, status: generation === undefined ? status : { ...status, observedGeneration: generation } };
}
