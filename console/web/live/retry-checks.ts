/** Finds out before a Retry whether it would overwrite later work, or ignore a fix. */
import { useRef } from "preact/hooks";
import { lookupName } from "#api/archive/api.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ContinuationResponse } from "#console/protocol.ts";
import { parseTime } from "#util/time.ts";
import { pathTo } from "../browser/api.ts";
import { withQuery } from "../model/paths.ts";
import { byScheduledTime, scheduledAt } from "../model/run-grid.ts";
import { type Fetched, useFetched } from "./fetched.ts";
import { useObjects } from "./objects.ts";

/** The maximum number of runs that are checked and offered for a Retry. */
export const maxRuns = 100;

export interface LatestRuns {
  /** The runs whose work no later run has taken over, in the order of their scheduled times. */
  readonly offered: readonly WorkflowRun[];
  /** The number of runs that have a later run for the same scheduled time. */
  readonly supersededCount: number;
  /** The number of runs that a later run has reused. */
  readonly continuedCount: number;
  /** The number of runs that exceed {@link maxRuns}. */
  readonly olderCount: number;
  /** One error for each run that could not be checked. */
  readonly errors: readonly string[];
}

export const continuationPath = (run: WorkflowRun): string =>
  pathTo("continuation", run.metadata.namespace ?? "", lookupName(run));

/** Asks the server, because the filters of a page can hide the later run. Returns undefined while it is loading. */
export function useLatestRuns(runs: readonly WorkflowRun[]): LatestRuns | undefined {
  const found = useUnsupersededRuns(runs);
  const candidates = found?.latest.toSorted(byScheduledTime).slice(-maxRuns) ?? [];
  const responses = useFetched<ContinuationResponse>(candidates.map(continuationPath));
  const checks = candidates.map((run) => responses.get(continuationPath(run)));
  if (found === undefined || checks.includes(undefined)) return undefined;

  return {
    offered: candidates.filter((_, index) => checks[index]?.value !== undefined && !checks[index].value.run),
    supersededCount: found.supersededCount,
    continuedCount: checks.filter((check) => check?.value?.run).length,
    olderCount: found.latest.length - candidates.length,
    errors: [...found.errors, ...checks.flatMap((check) => check?.error ?? [])],
  };
}

function useUnsupersededRuns(runs: readonly WorkflowRun[]) {
  const groups = [...Map.groupBy(runs, supersededPath)].map(([path, members]) => ({
    path: path && withQuery(path, { since: String(earliestTime(members)) }),
    members,
  }));
  const responses = useFetched<string[]>(groups.flatMap(({ path }) => path ?? []));
  const latest: WorkflowRun[] = [];
  const errors: string[] = [];
  for (const { path, members } of groups) {
    const response: Fetched<string[]> | undefined = path === undefined ? {} : responses.get(path);
    if (response === undefined) return undefined;

    const { value, error } = response;
    const superseded = new Set(value);
    if (error === undefined) latest.push(...members.filter(({ metadata }) => !superseded.has(metadata.uid)));
    else errors.push(...members.map(() => error));
  }

  return { latest, errors, supersededCount: runs.length - latest.length - errors.length };
}

function supersededPath({ metadata, spec: { workflowRef, scheduledTime } }: WorkflowRun): string | undefined {
  if (workflowRef === undefined || scheduledTime === undefined) return undefined;
  return pathTo("superseded-runs", metadata.namespace ?? "", workflowRef.name);
}

/** A run that was started manually can have a scheduled time in the future. */
function earliestTime(runs: readonly WorkflowRun[]): number {
  const times = runs.flatMap((run) => [scheduledAt(run), parseTime(run.metadata.creationTimestamp) ?? 0]);
  return Math.max(0, Math.floor(Math.min(...times)));
}

const changesPath = (run: WorkflowRun) => pathTo("changed-templates", run.metadata.namespace ?? "", lookupName(run));

/** Returns a function that looks up what has changed since a run started, or undefined while that is loading. */
export function useChangedTemplates(runs: readonly WorkflowRun[]): (run: WorkflowRun) => Fetched<string[]> | undefined {
  const responses = useFetched<string[]>(runs.map(changesPath));
  return (run) => responses.get(changesPath(run));
}

/** Whether a run's Workflow, or a definition that it uses, has changed. Returns undefined until the first response. */
export function useHasChanged(run: WorkflowRun | undefined): boolean | undefined {
  const { objects } = useObjects<Workflow>(
    run && {
      resource: "workflows",
      namespace: run.metadata.namespace ?? "",
      fieldSelector: `metadata.name=${run.spec.workflowRef?.name}`,
    },
  );
  const [workflow] = objects.values();

  // Users deploy a fix while the page is open. The fragment is not sent, but it causes a new request.
  const path = run && `${changesPath(run)}#${workflow?.metadata.generation}`;
  const response = useFetched<string[]>(path === undefined ? [] : [path]).get(path ?? "");
  const latest = useRef<boolean>(undefined);
  if (response !== undefined) latest.current = (response.value ?? []).length > 0;
  return latest.current;
}
