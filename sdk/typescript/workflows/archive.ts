import { type ArchiveFilters, archivedWorkflowRuns, archiveSelector } from "#api/archive/api.ts";
import type { WorkflowRunInfo } from "#api/gateway/workflows.ts";
import { listArchived } from "#clients/archive-client.ts";
import type { ClientContext } from "#sdk/context.ts";
import { type ListOptions, labelSelectorOf, rejectUnknownOptions } from "#sdk/options.ts";
import { workflowRunInfoOf } from "./info.ts";

/** Options for listing archived WorkflowRuns. */
export interface ArchiveListOptions extends ArchiveFilters, ListOptions {
  /** The maximum number of runs to return. Default: 100. */
  readonly limit?: number | undefined;
}

export interface ArchiveClient {
  /**
   * Lists archived WorkflowRuns, newest first, without their jobs and artifacts. To read or retry a run, pass its `uid`
   * to the other methods instead of a name.
   *
   * @throws StatusError with code 404 if the cluster has no archive
   */
  listArchivedWorkflowRuns(options?: ArchiveListOptions): Promise<WorkflowRunInfo[]>;
  /**
   * Deletes a WorkflowRun from the archive, by name or UID.
   *
   * @throws StatusError with code 409 if several archived runs have the name
   */
  deleteArchivedWorkflowRun(name: string): Promise<void>;
}

export function archiveClient({ client, namespace }: ClientContext): ArchiveClient {
  return {
    async listArchivedWorkflowRuns(options = {}) {
      rejectUnknownOptions(options, ["name", "workflow", "phase", "since", "until", "inputs", "labels", "limit"]);
      const { labels, limit = 100 } = options;
      if (!Number.isInteger(limit) || limit < 1) throw new RangeError(`limit must be a positive integer, not ${limit}`);

      const selectors = { labelSelector: labelSelectorOf({ labels }), fieldSelector: archiveSelector(options) };
      return (await listArchived(client, { namespace, limit, ...selectors })).items.map(workflowRunInfoOf);
    },
    deleteArchivedWorkflowRun: (name) => client.of(archivedWorkflowRuns).delete({ name, namespace }),
  };
}
