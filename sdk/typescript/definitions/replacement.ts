/** Builds the updates that give a stored object the content of a file. */
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations } from "#api/labels.ts";
import type { KubeObject, ObjectMeta } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { jsonBytes, jsonEqual } from "#util/json.ts";
import { type Definition, isWorkflow } from "./definition.ts";
import { withPauses } from "./pauses.ts";

/** The API server's limit for all annotations of an object. */
const maxAnnotationBytes = 256 * 1024;

/** A file that was exported from a cluster has kubectl's record of an earlier version. */
export function withoutLastApplied(object: Definition["object"]): Definition["object"] {
  const { [annotations.lastApplied]: record, ...others } = object.metadata.annotations ?? {};
  return record === undefined ? object : { ...object, metadata: { ...object.metadata, annotations: others } };
}

/** A deployment starts kubectl's record, except for a Secret, whose values do not belong in its metadata. */
const startsRecord = ({ resource }: Definition): boolean => resource.kind !== secrets.kind;

/** Adds kubectl's record of the content to annotations, if it fits. */
function withRecord(others: Readonly<Record<string, string>>, content: object): Record<string, string> {
  const recorded = { ...others, [annotations.lastApplied]: JSON.stringify(content) };
  return jsonBytes(recorded) <= maxAnnotationBytes ? recorded : others;
}

/** Builds the object that a first deployment creates. */
export function firstVersion(definition: Definition): Definition["object"] {
  const content = withoutLastApplied(definition.object);
  if (!startsRecord(definition)) return content;

  const { metadata } = content;
  return { ...content, metadata: { ...metadata, annotations: withRecord(metadata.annotations ?? {}, content) } };
}

/**
 * Keeps the finalizers, the owners, and the labels and annotations that the file does not set, because other clients
 * write those. Updates kubectl's record, because the next `kubectl apply` removes only the fields that are in it.
 */
function mergedMetadata(definition: Definition, { metadata }: KubeObject): ObjectMeta {
  const content = withoutLastApplied(definition.object);
  const { labels, annotations: declaredAnnotations } = content.metadata;
  const { [annotations.lastApplied]: record, ...others } = { ...metadata.annotations, ...declaredAnnotations };
  const merged = record !== undefined || startsRecord(definition) ? withRecord(others, content) : others;
  return {
    ...metadata,
    ...(labels && { labels: { ...metadata.labels, ...labels } }),
    ...(Object.keys(merged).length > 0 && { annotations: merged }),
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

/**
 * Whether an update has left an object as it was. The resourceVersion does not show that, because the first update also
 * stores the default status.
 */
export function isUnchanged(before: KubeObject, after: KubeObject): boolean {
  const metadata = { ...after.metadata, resourceVersion: before.metadata.resourceVersion };
  return jsonEqual(before, { ...after, metadata });
}
