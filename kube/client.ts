import type { KubeList, KubeObject, New, WatchEvent } from "#api/meta.ts";
import { apiVersionOf } from "#kube/builtin.ts";
import type { Client, ListOptions, ResourceClient, ResourceType } from "#kube/resource.ts";
import { pathOf } from "#kube/resource.ts";
import { watchSilenceMs } from "#kube/silence.ts";
import { isGone, type Transport } from "#kube/transport.ts";
import { withoutUndefined } from "#util/json.ts";
import { retryAtOnce } from "#util/retry.ts";

/** Creates a client that returns large WorkflowRuns as they are stored, with only a summary of their jobs. */
export function createSummaryClient(transport: Transport): Client {
  return { transport, of: (resource) => resourceClient(transport, resource) };
}

function resourceClient<T extends KubeObject>(transport: Transport, resource: ResourceType<T>): ResourceClient<T> {
  const typeMeta = { apiVersion: apiVersionOf(resource), kind: resource.kind };

  const selection = (options: Omit<ListOptions, "limit" | "continue">) => ({
    labelSelector: options.labelSelector,
    fieldSelector: options.fieldSelector,
    resourceVersion: options.resourceVersion,
  });

  const nameOf = (object: New<KubeObject>): string => {
    if (!object.metadata.name)
      throw new Error(`${resource.kind} has no metadata.name, which is required for every verb except create`);
    return object.metadata.name;
  };

  return {
    resource,

    get: (ref, signal) =>
      transport.request<T>({ method: "GET", path: pathOf(resource, ref), ...withoutUndefined({ signal }) }),

    async list(options = {}) {
      const list = await transport.request<KubeList<T>>({
        method: "GET",
        path: pathOf(resource, { namespace: options.namespace }),
        query: {
          ...selection(options),
          limit: options.limit === undefined ? undefined : String(options.limit),
          continue: options.continue,
        },
        ...withoutUndefined({ signal: options.signal, timeoutMs: options.timeoutMs, onBytes: options.onBytes }),
      });
      // An empty PartialObjectMetadataList has `items: null`.
      list.items ??= [];
      // The API server omits these two fields from the items of built-in kinds. Add them, so that readers need not know
      // that.
      for (const item of list.items) {
        item.apiVersion ??= typeMeta.apiVersion;
        item.kind ??= typeMeta.kind;
      }

      return list;
    },

    watch: (options = {}) =>
      transport.stream<WatchEvent<T>>({
        method: "GET",
        path: pathOf(resource, { namespace: options.namespace }),
        query: {
          ...selection(options),
          watch: "true",
          allowWatchBookmarks: "true",
          timeoutSeconds: options.timeoutSeconds === undefined ? undefined : String(options.timeoutSeconds),
        },
        ...withoutUndefined({ signal: options.signal, silenceMs: watchSilenceMs(options.timeoutSeconds) }),
      }),

    create: (object, options = {}) =>
      transport.request<T>({
        method: "POST",
        path: pathOf(resource, { namespace: object.metadata.namespace }),
        query: { fieldValidation: options.fieldValidation, dryRun: options.dryRun },
        body: { ...typeMeta, ...object },
      }),

    update: (object, subresource) =>
      transport.request<T>({
        method: "PUT",
        path: pathOf(resource, { namespace: object.metadata.namespace, name: nameOf(object), subresource }),
        body: { ...typeMeta, ...object },
      }),

    patch: (ref, patch, options = {}) =>
      transport.request<T>({
        method: "PATCH",
        path: pathOf(resource, { ...ref, subresource: options.subresource }),
        body: patch,
        contentType: options.type ?? "application/merge-patch+json",
      }),

    async delete(ref, options = {}) {
      await transport.request({
        method: "DELETE",
        path: pathOf(resource, ref),
        body: { apiVersion: "v1", kind: "DeleteOptions", ...options },
      });
    },
  };
}

/**
 * Lists all objects of a selection from one consistent snapshot, in pages of 500. Restarts if the snapshot expires
 * between pages, and throws on the third expiry.
 */
export async function listAll<T extends KubeObject>(
  client: ResourceClient<T>,
  options: Omit<ListOptions, "continue"> = {},
): Promise<KubeList<T>> {
  return await retryAtOnce(3, isGone, () => readPages(client, { limit: 500, ...options }));
}

async function readPages<T extends KubeObject>(client: ResourceClient<T>, options: ListOptions): Promise<KubeList<T>> {
  const items: T[] = [];
  for (let token: string | undefined; ; ) {
    const page = await client.list({ ...options, continue: token });
    for (const item of page.items) items.push(item);
    token = page.metadata.continue || undefined;
    if (token === undefined) return { ...page, items };
  }
}
