import type { KubeObject } from "#api/meta.ts";
import type { ResourceClient } from "#kube/resource.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";

const selectionNames = ["namespace", "labelSelector", "fieldSelector", "resourceVersion", "signal"];

/** Rejects unknown options for users' programs. A misspelled `dryRun` or `labelSelector` could otherwise do harm. */
export const checkingOptions = <T extends KubeObject>(client: ResourceClient<T>): ResourceClient<T> => ({
  ...client,
  async list(options = {}) {
    rejectUnknownOptions(options, [...selectionNames, "limit", "continue", "timeoutMs", "onBytes"]);
    return client.list(options);
  },
  async watch(options = {}) {
    rejectUnknownOptions(options, [...selectionNames, "timeoutSeconds"]);
    return client.watch(options);
  },
  async create(object, options = {}) {
    rejectUnknownOptions(options, ["fieldValidation", "dryRun"]);
    return client.create(object, options);
  },
  async patch(ref, patch, options = {}) {
    rejectUnknownOptions(options, ["subresource", "type"]);
    return client.patch(ref, patch, options);
  },
  async delete(ref, options = {}) {
    rejectUnknownOptions(options, ["preconditions", "gracePeriodSeconds", "propagationPolicy"]);
    return client.delete(ref, options);
  },
});
