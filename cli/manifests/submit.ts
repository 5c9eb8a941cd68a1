import type { Runtime } from "#api/kinds/runtime.ts";
import type { KubeObject, New } from "#api/meta.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { namespaces, persistentVolumeClaims, serviceAccounts } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists, isConflict, StatusError } from "#kube/transport.ts";
import type { Executions } from "#sdk/cluster/executions.ts";
import { type Manifest, nameOf } from "./manifest.ts";
import type { Plan } from "./plan.ts";
import { ManifestError } from "./problem.ts";
import { refusalProblems } from "./refusal.ts";

/** A misspelt field is an error, not something to drop in silence. */
const strict = { fieldValidation: "Strict" } as const;

/**
 * Brings a plan to a cluster that lives on: definitions are created, or replaced where they are there, then executions are
 * created.
 *
 * @param note told what was done with each definition
 * @throws ManifestError with what the cluster refuses in the manifests; StatusError for everything else
 */
export async function submit(plan: Plan, client: Client, note: (text: string) => void): Promise<Executions> {
  for (const manifest of plan.definitions) {
    const done = await refusing(manifest, () => createOrReplace(manifest, client));
    note(`${nameOf(manifest)} ${done}`);
  }
  const created: { runs: Executions["runs"][number][]; workflowRuns: Executions["workflowRuns"][number][] } = {
    runs: [],
    workflowRuns: [],
  };
  for (const execution of plan.executions) {
    await refusing(execution.manifest, async () => {
      if (execution.kind === "Run") created.runs.push(await client.of(runs).create(execution.object, strict));
      else created.workflowRuns.push(await client.of(workflowRuns).create(execution.object, strict));
    });
  }
  return created;
}

/**
 * Kinds of which the server fills in fields that may not be taken away again: what a file says is added to what is there. All
 * others are replaced: what was taken out of the file is gone on the server too.
 */
const added: ReadonlySet<string> = new Set([namespaces.kind, serviceAccounts.kind, persistentVolumeClaims.kind]);

/** How often a definition is read again because something else, its status for example, was written meanwhile. */
const maxTries = 10;

async function createOrReplace(
  { resource, object }: Manifest,
  client: Client,
): Promise<"created" | "configured" | "unchanged"> {
  const kind = client.of(resource);
  try {
    await kind.create(object, strict);
    return "created";
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
  const { name, namespace } = object.metadata;
  for (let tries = 1; ; tries++) {
    const there = await kind.get({ name, namespace });
    try {
      const after: KubeObject = added.has(resource.kind)
        ? await kind.patch({ name, namespace }, addition(object, there))
        : await kind.update(replacement(object, there));
      return after.metadata.resourceVersion === there.metadata.resourceVersion ? "unchanged" : "configured";
    } catch (error) {
      if (!isConflict(error) || tries === maxTries) throw error;
    }
  }
}

/** What a manifest says, as a merge patch. */
function addition(object: New<KubeObject>, there: KubeObject): object {
  const { apiVersion: _, kind: __, metadata, status: ___, ...content } = object as KubeObject & { status?: unknown };
  const { labels, annotations } = metadata;
  const own = { ...(labels && { labels }), ...(annotations && { annotations }) };
  return { metadata: { ...own, resourceVersion: there.metadata.resourceVersion }, ...content };
}

/**
 * The object as its manifest has it. Finalizers, owners, and labels and annotations that the manifest does not name stay: others
 * write those. So do `spec.replicas` of a Runtime whose manifest leaves it to `kubectl scale` or an autoscaler.
 */
function replacement(object: New<KubeObject>, there: KubeObject): KubeObject {
  const { labels, annotations } = object.metadata;
  const metadata = {
    ...there.metadata,
    ...(labels && { labels: { ...there.metadata.labels, ...labels } }),
    ...(annotations && { annotations: { ...there.metadata.annotations, ...annotations } }),
  };
  const next = { ...object, metadata };
  if (object.kind !== runtimes.kind) return next;
  const { spec } = object as Partial<Runtime>;
  const replicas = spec?.replicas ?? (there as Partial<Runtime>).spec?.replicas;
  return { ...next, spec: { ...spec, ...(replicas !== undefined && { replicas }) } } as KubeObject;
}

/** What is wrong with the object is told with its place in the file. */
async function refusing<T>(manifest: Manifest, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof StatusError && (error.code === 422 || error.code === 400 || error.code === 409)) {
      throw new ManifestError(refusalProblems(manifest, error));
    }
    throw error;
  }
}
