/** Creates and updates the objects of a file. */

import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { KubeObject } from "#api/meta.ts";
import { namespaces, persistentVolumeClaims, serviceAccounts } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists, isConflict, isForbidden, isNotFound } from "#kube/transport.ts";
import { retryAtOnce } from "#util/retry.ts";
import { withPlaceholderSource } from "#workflows/source/source.ts";
import { type Definition, isWorkflow } from "./definition.ts";
import { firstVersion, isUnchanged, mergePatch, replacement, withoutLastApplied } from "./replacement.ts";

/**
 * Kinds that are patched, because the server fills in fields that cannot be removed. All other kinds are replaced, so a
 * field that is removed from the file is also removed on the server.
 */
const patched: ReadonlySet<string> = new Set([namespaces.kind, serviceAccounts.kind, persistentVolumeClaims.kind]);

/** How many times an update is tried if it conflicts with another write, such as a status update. */
const maxTries = 10;

/** Reject a misspelled field instead of silently dropping it. */
const strict = { fieldValidation: "Strict" } as const;

/** Returns a client whose writes are only validated. It ignores warnings, because referenced objects may be missing. */
export function dryRunClient({ transport }: Client): Client {
  return createSummaryClient({
    ...transport,
    request(request) {
      if (request.method === "GET") return transport.request(request);

      const query = { ...request.query, ...strict, dryRun: "All" };
      return transport.request({ ...request, query, ignoreWarnings: true });
    },
  });
}

/** Returns a definition that the cluster can validate before its source is uploaded. */
export function beforeUpload<T extends Definition>(definition: T): T {
  const { object } = definition;
  if (!isWorkflow(definition) || !object.spec) return definition;
  return { ...definition, object: { ...object, spec: withPlaceholderSource(object.spec as WorkflowSpec) } };
}

/** Returns undefined if the object is missing, or if the user cannot read it and therefore cannot replace it either. */
export async function readStored({ resource, object }: Definition, client: Client): Promise<KubeObject | undefined> {
  const { name, namespace } = object.metadata;
  if (!name) return undefined;

  try {
    return await client.of(resource).get({ name, namespace });
  } catch (error) {
    if (isNotFound(error) || isForbidden(error)) return undefined;
    throw error;
  }
}

/** Returns the new object, or undefined if an object with its name exists. */
export const createIfMissing = (definition: Definition, client: Client): Promise<KubeObject | undefined> =>
  create(definition, withoutLastApplied(definition.object), client);

async function create(definition: Definition, object: Definition["object"], client: Client) {
  // Reading first needs neither permission to create the object nor free quota.
  if ((await readStored(definition, client)) !== undefined) return undefined;

  try {
    return await client.of(definition.resource).create(object, strict);
  } catch (error) {
    if (isAlreadyExists(error)) return undefined;
    throw error;
  }
}

export interface StoreResult {
  readonly outcome: "created" | "configured" | "unchanged" | "skipped";
  readonly stored: KubeObject;
}

/** @param checkExisting throws to prevent the update. It is called again if the object changes before the update. */
export async function createOrReplace(
  definition: Definition,
  client: Client,
  checkExisting?: (existing: KubeObject) => void,
): Promise<StoreResult> {
  const created = await create(definition, firstVersion(definition), client);
  if (created !== undefined) return { outcome: "created", stored: created };

  const objects = client.of(definition.resource);
  const { name, namespace } = definition.object.metadata;
  return await retryAtOnce<StoreResult>(maxTries, isConflict, async () => {
    const existing = await objects.get({ name, namespace });
    checkExisting?.(existing);

    const stored = patched.has(definition.resource.kind)
      ? await objects.patch({ name, namespace }, mergePatch(definition, existing))
      : await objects.update(replacement(definition, existing));
    return { outcome: isUnchanged(existing, stored) ? "unchanged" : "configured", stored };
  });
}
