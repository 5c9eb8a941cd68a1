/**
 * Loads the jobs of large WorkflowRuns, so that readers see the same status for a run of any size. See
 * `api/workflows/job-changes.ts`.
 */

import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { WatchEvent } from "#api/meta.ts";
import { applyChanges, type JobStatuses, pageName } from "#api/workflows/job-changes.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { ResourceClient } from "#kube/resource.ts";
import { isForbidden } from "#kube/transport.ts";
import { tryOrUndefined } from "#util/fallback.ts";

export interface JobPage {
  readonly name: string;
  /** The length of the page's changes as JSON. */
  readonly length: number;
  /** The result of this page and all earlier pages. */
  readonly jobs: JobStatuses;
}

/** The key is a symbol, so that copies of a run keep its pages, and JSON omits them. */
const jobPages = Symbol("jobPages");

/**
 * A WorkflowRun as a client returns it. A large run carries its pages, so that the next status write can reuse them.
 */
export type LoadedWorkflowRun = WorkflowRun & { readonly [jobPages]?: readonly JobPage[] };

/** Returns the pages from which a run was loaded, or undefined if the run stores its jobs in `status.jobs`. */
export const pagesOf = (run: LoadedWorkflowRun): readonly JobPage[] | undefined => run[jobPages];

export const jobsAfter = (pages: readonly JobPage[]): JobStatuses => pages.at(-1)?.jobs ?? {};

export function nextPage(pages: readonly JobPage[], name: string, changes: string): JobPage {
  return { name, length: changes.length, jobs: applyChanges(jobsAfter(pages), JSON.parse(changes)) };
}

/** Replaces the summary and `jobDetails` in a stored status with the complete jobs. */
export function withPages(run: WorkflowRun, pages: readonly JobPage[]): LoadedWorkflowRun {
  if (run.status?.jobDetails === undefined) return run;

  const { jobDetails, ...status } = run.status;
  const jobs = applyChanges(jobsAfter(pages), JSON.parse(jobDetails.recent));
  return { ...run, status: { ...status, jobs }, [jobPages]: pages };
}

/**
 * Returns the run with its complete jobs. If a page was deleted or replaced, or the changes are invalid, the run is
 * returned as stored, with `jobDetails`. A page is normally missing while the run is being deleted. One such run must
 * not break a list or a watch.
 *
 * @param known pages of an earlier version of the run, which are not read again
 */
export async function loadJobDetails(
  revisions: ResourceClient<ControllerRevision>,
  run: WorkflowRun,
  signal?: AbortSignal,
  known: readonly JobPage[] = [],
): Promise<WorkflowRun> {
  const { namespace, uid } = run.metadata;
  const pages: JobPage[] = [];
  for (const [index, name] of run.status?.jobDetails?.pages.entries() ?? []) {
    const cached = known[index];
    if (cached?.name === name && known[index - 1] === pages.at(-1)) {
      pages.push(cached);
      continue;
    }

    const changes = (await ignoreNotFound(revisions.get({ namespace, name }, signal)))?.data?.changes;
    if (typeof changes !== "string" || pageName(uid, changes) !== name) return run;

    const page = tryOrUndefined(() => nextPage(pages, name, changes));
    if (page === undefined) return run;

    pages.push(page);
  }

  return tryOrUndefined(() => withPages(run, pages)) ?? run;
}

const lostPage = "a ControllerRevision in status.jobDetails.pages was deleted or replaced";

/**
 * @param onSummary called with a warning whenever a run is returned as stored. If it is set, lists and watches also
 * return a run as stored if the caller has no permission to read its pages.
 */
export function withJobDetails(
  stored: ResourceClient<WorkflowRun>,
  revisions: ResourceClient<ControllerRevision>,
  onSummary?: (warning: string) => void,
): ResourceClient<WorkflowRun> {
  /** The pages of the listed and watched runs, by UID, so that an informer reads each page once. */
  const known = new Map<string, readonly JobPage[]>();

  function warnOfSummary(run: WorkflowRun, why: string): WorkflowRun {
    const { name, deletionTimestamp } = run.metadata;
    if (run.status?.jobDetails !== undefined && deletionTimestamp === undefined)
      onSummary?.(`WorkflowRun ${name} has only a summary of its jobs, without their steps: ${why}`);
    return run;
  }

  async function track(run: WorkflowRun, signal: AbortSignal | undefined): Promise<WorkflowRun> {
    const loaded = await loadJobDetails(revisions, run, signal, known.get(run.metadata.uid)).then(
      (result) => warnOfSummary(result, lostPage),
      (error: unknown) => {
        if (onSummary === undefined || !isForbidden(error)) throw error;
        // The error names the page, and krt would print a separate warning for each page.
        return warnOfSummary(run, "you do not have permission to get controllerrevisions in the API group apps");
      },
    );
    const pages = pagesOf(loaded);
    if (pages !== undefined) known.set(run.metadata.uid, pages);
    return loaded;
  }

  async function* follow(events: AsyncIterable<WatchEvent<WorkflowRun>>, signal: AbortSignal | undefined) {
    for await (const event of events) {
      const isComplete = event.type === "BOOKMARK" || event.type === "ERROR" || !event.object.status?.jobDetails;
      yield isComplete ? event : { ...event, object: await track(event.object, signal) };
      if (event.type === "DELETED") known.delete(event.object.metadata.uid);
    }
  }

  return {
    ...stored,
    get: async (ref, signal) =>
      warnOfSummary(await loadJobDetails(revisions, await stored.get(ref, signal), signal), lostPage),
    async list(options) {
      if (options?.continue === undefined) known.clear();

      const list = await stored.list(options);
      const items: WorkflowRun[] = [];
      for (const run of list.items) items.push(run.status?.jobDetails ? await track(run, options?.signal) : run);
      return { ...list, items };
    },
    watch: async (options) => follow(await stored.watch(options), options?.signal),
    async update(run, subresource) {
      if (subresource !== undefined) return stored.update(run, subresource);

      // The API server ignores the status in this request, and a loaded status can exceed its limit for a request body.
      const { status: _, ...withoutStatus } = run;
      return loadJobDetails(revisions, await stored.update(withoutStatus));
    },
    patch: async (...request) => loadJobDetails(revisions, await stored.patch(...request)),
  };
}
