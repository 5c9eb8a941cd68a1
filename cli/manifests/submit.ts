import type { Runtime } from "#api/kinds/runtime.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { namespaces, persistentVolumeClaims, serviceAccounts } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists, isConflict, StatusError } from "#kube/transport.ts";
import type { Executions } from "#sdk/cluster/executions.ts";
import { type Manifest, nameOf } from "./manifest.ts";
import { type Plan, withUploads } from "./plan.ts";
import { ManifestError } from "./problem.ts";
import { rejectionProblems } from "./rejection.ts";

/** Reject a misspelled field instead of silently dropping it. */
const strict = { fieldValidation: "Strict" } as const;

/** Returns why an existing object must not be replaced. It is called again if the object changes before the update. */
export type WhyKept = (manifest: Manifest, existing: KubeObject) => string | undefined;

/**
 * Applies a plan to a persistent cluster. Creates or replaces the definitions, and then creates the executions.
 *
 * @param note called with the outcome for each definition
 * @throws ManifestError if the cluster rejects a manifest; StatusError for any other failure
 */
export async function submit(
  plan: Plan,
  client: Client,
  note: (text: string) => void,
  whyKept?: WhyKept,
): Promise<Executions> {
  for (const manifest of plan.definitions) {
    const done = await withFilePosition(manifest, () => createOrReplace(manifest, client, whyKept));
    note(`${nameOf(manifest)} ${done}`);
  }
  const created: { runs: Executions["runs"][number][]; workflowRuns: Executions["workflowRuns"][number][] } = {
    runs: [],
    workflowRuns: [],
  };
  for (const execution of plan.executions) {
    await withFilePosition(execution.manifest, async () => {
      if (execution.kind === "Run") created.runs.push(await client.of(runs).create(execution.object, strict));
      else
        created.workflowRuns.push(await client.of(workflowRuns).create(await withUploads(execution, client), strict));
    });
  }
  return created;
}

/**
 * Kinds that are patched, because the server fills in fields that cannot be removed. All other kinds are replaced, so a field that is
 * removed from the file is also removed on the server.
 */
const added: ReadonlySet<string> = new Set([namespaces.kind, serviceAccounts.kind, persistentVolumeClaims.kind]);

/** How many times an update is tried if it conflicts with another write, such as a status update. */
const maxTries = 10;

async function createOrReplace(manifest: Manifest, client: Client, whyKept?: WhyKept): Promise<string> {
  const { resource, object } = manifest;
  const kind = client.of(resource);
  try {
    await kind.create(object, strict);
    return "created";
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
  const { name, namespace } = object.metadata;
  for (let tries = 1; ; tries++) {
    const existing = await kind.get({ name, namespace });
    const reason = whyKept?.(manifest, existing);
    if (reason !== undefined) return `not updated, because ${reason}`;
    try {
      const after: KubeObject = added.has(resource.kind)
        ? await kind.patch({ name, namespace }, addition(object, existing))
        : await kind.update(replacement(object, existing));
      return after.metadata.resourceVersion === existing.metadata.resourceVersion ? "unchanged" : "configured";
    } catch (error) {
      if (!isConflict(error) || tries === maxTries) throw error;
    }
  }
}

/** Converts a manifest into a merge patch. */
function addition(object: New<KubeObject>, existing: KubeObject): object {
  const { apiVersion: _, kind: __, metadata, status: ___, ...content } = object as KubeObject & { status?: unknown };
  const { labels, annotations } = metadata;
  const own = { ...(labels && { labels }), ...(annotations && { annotations }) };
  return { metadata: { ...own, resourceVersion: existing.metadata.resourceVersion }, ...content };
}

/**
 * Builds the replacement for an existing object. Keeps its finalizers, its owners, and the labels and annotations that the manifest
 * does not set, because other clients write those. Also keeps a Runtime's `spec.replicas` if the manifest leaves it to `kubectl
 * scale` or an autoscaler.
 */
function replacement(object: New<KubeObject>, existing: KubeObject): KubeObject {
  const { labels, annotations } = object.metadata;
  const metadata = {
    ...existing.metadata,
    ...(labels && { labels: { ...existing.metadata.labels, ...labels } }),
    ...(annotations && { annotations: { ...existing.metadata.annotations, ...annotations } }),
  };
  const next = { ...object, metadata };
  if (object.kind !== runtimes.kind) return next;
  const { spec } = object as Partial<Runtime>;
  const replicas = spec?.replicas ?? (existing as Partial<Runtime>).spec?.replicas;
  return { ...next, spec: { ...spec, ...(replicas !== undefined && { replicas }) } } as KubeObject;
}

/** Reports a rejected object with its position in the file. */
async function withFilePosition<T>(manifest: Manifest, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof StatusError && (error.code === 422 || error.code === 400 || error.code === 409)) {
      throw new ManifestError(rejectionProblems(manifest, error));
    }
    throw error;
  }
}
