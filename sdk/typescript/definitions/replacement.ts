/** Builds the updates that give a stored object the content of a file. */
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import type { KubeObject, ObjectMeta } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { jsonBytes } from "#util/json.ts";
import { type Definition, isWorkflow } from "./definition.ts";
import { withPauses } from "./pauses.ts";

/** The API server's limit for all annotations of an object. */
const maxAnnotationBytes = 256 * 1024;

/** A file that was exported from a cluster has kubectl's record of an earlier version. */
export function withoutLastApplied(object: Definition["object"]): Definition["object"] {
  const { [annotations.lastApplied]: record, ...others } = object.metadata.annotations ?? {};
  return record === undefined ? object : { ...object, metadata: { ...object.metadata, annotations: others } };
}

/**
 * Keeps the finalizers, the owners, and the labels and annotations that the file does not set, because other clients
 * write those. Updates kubectl's record, because the next `kubectl apply` removes only the fields that are in it.
 */
function mergedMetadata({ object }: Definition, { metadata }: KubeObject): ObjectMeta {
  const content = withoutLastApplied(object);
  const { labels, annotations: given } = content.metadata;
  const { [annotations.lastApplied]: record, ...others } = { ...metadata.annotations, ...given };
  const recorded = { ...others, [annotations.lastApplied]: JSON.stringify(content) };
  const merged = record !== undefined && jsonBytes(recorded) <= maxAnnotationBytes ? recorded : others;
  return {
    ...metadata,
    ...(labels && { labels: { ...metadata.labels, ...labels } }),
    ...((given ?? record) && { annotations: merged }),
  };
}

/** Converts a definition into a merge patch. */
export function mergePatch(definition: Definition, existing: KubeObject): object {
  const { apiVersion: _, kind: __, status: ___, ...content } = definition.object;
  const { labels, annotations, resourceVersion } = mergedMetadata(definition, existing);
  return { ...content, metadata: { ...(labels && { labels }), ...(annotations && { annotations }), resourceVersion } };
}

/**
 * Builds the replacement for an existing object. Keeps a Workflow's pauses, and a Runtime's `spec.replicas` if the file
 * leaves it to `kubectl scale` or an autoscaler.
 */
export function replacement(
  definition: Definition,
  existing: KubeObject & { readonly spec?: unknown },
): Definition["object"] {
  const { resource, object } = definition;
  const next = { ...object, metadata: mergedMetadata(definition, existing) };
  if (isWorkflow(definition)) return { ...next, spec: withPauses(object.spec, existing.spec) };
  if (resource.kind !== runtimes.kind) return next;
  const { spec } = object as Partial<Runtime>;
  const replicas = spec?.replicas ?? (existing as Partial<Runtime>).spec?.replicas;
  return { ...next, spec: { ...spec, ...(replicas !== undefined && { replicas }) } };
}
