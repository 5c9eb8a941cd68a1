import { useMemo, useRef } from "preact/hooks";
import { type ArchivedFamily, isFromArchive, lookupName } from "#api/archive/api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { ApiStatus } from "#api/meta.ts";
import { adoptedCalls } from "#api/workflows/reuse.ts";
import type { PlannedJob } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { planKey, type RunFamily } from "../model/job-tree.ts";
import { useFetched } from "./fetched.ts";
import { type Objects, useObjects } from "./objects.ts";

export interface LiveFamily extends RunFamily {
  /** Whether the plans and the called WorkflowRuns have arrived, or have failed to. */
  readonly isLoaded: boolean;
  readonly error: ApiStatus | undefined;
  readonly archiveError: string | undefined;
}

const ownedBy = (owners: readonly WorkflowRun[]) =>
  `${labels.workflowRunUID} in (${owners.map(({ metadata }) => metadata.uid).sort()})`;

const mayHaveChildren = ({ status }: WorkflowRun) =>
  Object.values(status?.jobs ?? {}).some((job) => job.workflowRunName !== undefined || job.attempts !== undefined);

/**
 * Follows the WorkflowRuns that the jobs of a run call, and fetches the definitions of all their jobs.
 *
 * @param pinnedJob the ID of a job for which the URL names an attempt. The Runs of its earlier attempts are followed
 * too.
 */
export function useFamily(run: WorkflowRun, pinnedJob: string | undefined): LiveFamily {
  const { namespace = "", uid } = run.metadata;
  const isArchived = isFromArchive(run);
  const archivePath = pathTo("archived-family", namespace, uid);
  const archived = useFetched<ArchivedFamily>(isArchived ? [archivePath] : []).get(archivePath);
  // Workflows nest at most four levels deep, including the top level.
  const second = useChildren(namespace, isArchived ? [] : [run]);
  const third = useChildren(namespace, [...second.objects.values()]);
  const fourth = useChildren(namespace, [...third.objects.values()]);
  const levels = [second, third, fourth];
  const adoptedPath = pathTo("adopted-runs", namespace, run.metadata.name);
  const adoptedPaths = !isArchived && adoptedCalls(run).length > 0 ? [adoptedPath] : [];
  const adopted = useFetched<WorkflowRun[]>(adoptedPaths).get(adoptedPath);
  const live = levels.flatMap(({ objects }) => [...objects.values()]);
  const called = archived?.value?.calledRuns ?? [...(adopted?.value ?? []), ...live];
  const retried = (isArchived ? [] : [run, ...called]).filter(
    ({ status }) => (status?.jobs?.[pinnedJob ?? ""]?.attempts?.length ?? 0) > 0,
  );
  const attempts = retried.flatMap(({ status }) => status?.jobs?.[pinnedJob ?? ""]?.attempts ?? []);
  const jobIds = new Set(attempts.map(({ formerId = pinnedJob }) => formerId));
  const labelSelector = `${ownedBy(retried)},${labels.job} in (${[...jobIds]})`;
  const stepRuns = useObjects<Run>(retried.length === 0 ? undefined : { resource: "runs", namespace, labelSelector });

  // All runs of one Workflow have the same plan, so the first run stands for the others.
  const planPaths = useRef(new Map<string, string>()).current;
  for (const member of [run, ...called])
    if (!planPaths.has(planKey(member))) planPaths.set(planKey(member), pathTo("plan", namespace, lookupName(member)));
  const plans = useFetched<PlannedJob[]>([...planPaths.values()]);
  const inputsPath = `${pathTo("inputs", namespace, lookupName(run))}?attempt=${run.status?.attempt ?? 1}`;
  const inputs = useFetched<Record<string, unknown>>([inputsPath]).get(inputsPath);

  return useMemo(
    () => ({
      called: new Map(called.map((one) => [one.metadata.name, one])),
      stepRuns: isArchived
        ? archived?.value?.runs
        : retried.length === 0 || stepRuns.synced
          ? [...stepRuns.objects.values()]
          : undefined,
      plans: new Map([...planPaths].map(([key, path]) => [key, plans.get(path)?.value ?? []])),
      inputs: inputs?.value ?? ((run.status?.inputs ?? run.spec.inputs ?? {}) as Record<string, unknown>),
      isLoaded:
        (!isArchived || archived !== undefined) &&
        (adoptedPaths.length === 0 || adopted !== undefined) &&
        planPaths.values().every((path) => plans.has(path)) &&
        levels.every((level) => level.synced || level.error),
      archiveError: archived?.error ?? adopted?.error,
      error: [...levels, stepRuns].find(({ error }) => error !== undefined)?.error,
    }),
    [run, ...levels, stepRuns, plans, inputs, archived, adopted],
  );
}

const noChildren: Objects<WorkflowRun> = { objects: new Map(), synced: true };

/** Follows the children of several runs with one watch. */
function useChildren(namespace: string, runs: readonly WorkflowRun[]): Objects<WorkflowRun> {
  const parents = runs.filter(mayHaveChildren);
  const selection = { resource: "workflowruns", namespace, labelSelector: ownedBy(parents), detail: "full" } as const;
  const children = useObjects<WorkflowRun>(parents.length === 0 ? undefined : selection);
  // Another parent restarts the watch. The known children stay on the page until the new watch has caught up.
  const known = useRef(children);
  if (children.synced || children.error !== undefined) known.current = children;
  return parents.length === 0 ? noChildren : known.current;
}
