import { useEffect, useMemo, useState } from "preact/hooks";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { errorMessage } from "#util/error-message.ts";
import { ask, pathTo } from "../browser/api.ts";
import { after } from "../browser/clock.ts";
import { withQuery } from "../model/paths.ts";
import { type Objects, useObjects } from "./objects.ts";

interface ArchivedRuns {
  readonly items: readonly WorkflowRun[];
  readonly hasMore: boolean;
  readonly error?: string;
}

/** The archive cannot be watched, so it is read again at this interval. */
const refreshMs = 10_000;
/** A search waits until the user has stopped typing. */
const typingMs = 200;

/**
 * Follows the WorkflowRuns in the cluster, and adds the newest archived runs.
 *
 * @param selectors field selectors for the archive. Each adds up to `limit` runs.
 * @param name selects a single run in the cluster
 */
export function useWorkflowRuns(
  namespace: string | undefined,
  selectors: readonly string[],
  limit: number,
  name?: string,
): Objects<WorkflowRun> & { readonly archive: ArchivedRuns | undefined } {
  const live = useObjects<WorkflowRun>({
    resource: "workflowruns",
    ...(namespace && { namespace }),
    ...(name && { name }),
  });
  const [archive, setArchive] = useState<ArchivedRuns>();
  const paths = selectors.map((fieldSelector) =>
    withQuery(pathTo("archive"), { namespace, fieldSelector, limit: String(limit) }),
  );
  useEffect(() => {
    let isOver = false;
    const read = async () => {
      const next = await Promise.all(paths.map((path) => ask<ArchivedRuns>("GET", path))).then(
        (pages) => ({ items: pages.flatMap(({ items }) => items), hasMore: pages.some(({ hasMore }) => hasMore) }),
        (error: unknown) => ({ items: [], hasMore: false, error: errorMessage(error) }),
      );
      if (isOver) return;
      setArchive(next);
      cancel = after(refreshMs, read);
    };
    let cancel = after(archive === undefined ? 0 : typingMs, read);
    return () => {
      isOver = true;
      cancel();
    };
  }, [paths.join(" ")]);
  return useMemo(() => {
    const archived = (archive?.items ?? []).filter(({ metadata }) => !namespace || metadata.namespace === namespace);
    // A run in the cluster replaces its archived copy.
    const objects = new Map([...archived, ...live.objects.values()].map((run) => [run.metadata.uid, run]));
    return { ...live, objects, archive };
  }, [live, archive]);
}
