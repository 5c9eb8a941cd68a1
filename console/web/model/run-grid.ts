/** Arranges the runs of a Workflow as columns, and their jobs and matrix instances as rows. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isTrial } from "#api/workflows/trials.ts";
import type { JobFailure, JobResult, RunResults } from "#console/job-results.ts";
import { matrixValues } from "#sdk/workflows/failures.ts";
import { stableJson } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { newestFirst, retriedRuns } from "./list-filters.ts";
import { valueText } from "./titles.ts";

/** Returns the time for which a run was scheduled, or otherwise its creation time, in milliseconds since the epoch. */
export const scheduledAt = ({ metadata, spec }: WorkflowRun): number =>
  parseTime(spec.scheduledTime) ?? parseTime(metadata.creationTimestamp) ?? 0;

export const byScheduledTime = (a: WorkflowRun, b: WorkflowRun): number =>
  scheduledAt(a) - scheduledAt(b) || newestFirst(b, a);

/**
 * Returns the most recently created runs, ordered by scheduled time, so that a backfill of earlier dates also appears.
 * A Retry replaces the archived run that it continues.
 */
export function gridRuns(runs: readonly WorkflowRun[], count: number): WorkflowRun[] {
  const retried = retriedRuns(runs);
  const current = runs.filter((run) => !isTrial(run) && !retried.has(run.metadata.uid));
  return current.sort(newestFirst).slice(0, count).sort(byScheduledTime);
}

export const runCount = (count: number): string => `${count} ${count === 1 ? "run" : "runs"}`;

const dayFormat = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric", timeZone: "UTC" });
const timeFormat = new Intl.DateTimeFormat(undefined, {
  hour: "2-digit",
  minute: "2-digit",
  hourCycle: "h23",
  timeZone: "UTC",
});

/** Returns a date whose UTC fields are the run's time in its schedule's time zone, or otherwise in the browser's. */
function wallClockOf(run: WorkflowRun): number {
  const time = scheduledAt(run);
  const scheduled = parseTime(run.spec.scheduledTime?.replace(/[+-]\d\d:\d\d$/, "Z"));
  return scheduled ?? time - new Date(time).getTimezoneOffset() * 60_000;
}

/**
 * Returns the heading of each column. The runs for the first time of a day have that day, and the other runs have their
 * time.
 */
export function headingsOf(runs: readonly WorkflowRun[]): string[] {
  const times = runs.map(wallClockOf);
  const byDay = Map.groupBy(times, (time) => new Date(time).toISOString().slice(0, "YYYY-MM-DD".length));
  const firstTimes = new Set(byDay.values().map(([first]) => first));
  return times.map((time) => (firstTimes.has(time) ? dayFormat : timeFormat).format(time));
}

/**
 * Returns the duration of a full bar. A few very long runs, which may have waited at a gate, must not flatten the other
 * bars.
 */
export function durationScale(durations: readonly number[]): number {
  const sorted = durations.toSorted((a, b) => a - b);
  const upperQuartile = sorted[Math.floor(0.75 * (sorted.length - 1))] ?? 0;
  return Math.max(1, Math.min(sorted.at(-1) ?? 0, 2 * upperQuartile));
}

export interface GridCell extends JobResult {
  readonly failure: JobFailure | undefined;
}

export interface GridRow {
  readonly key: string;
  /** The name that identifies the job or instance in the whole grid. */
  readonly label: string;
  /** The name in the row. For an instance, this consists of its values. */
  readonly title: string;
  /** The cells by column. A run that did not have the job has no cell. */
  readonly cells: ReadonlyMap<number, GridCell>;
  /** The number of runs that this job or instance failed. */
  readonly failures: number;
  readonly instances: readonly GridRow[];
}

/** Returns the ID of a job, or the name of a matrix instance, such as `load (region: eu)`. */
export function jobLabel(id: string, matrix: unknown): string {
  const values = matrixValues(matrix);
  return values === "" ? id : `${jobOf(id)} (${values})`;
}

const jobOf = (id: string): string => id.split(".")[0] ?? id;
const indexOf = (id: string): number => Number(id.split(".")[1] ?? -1);

export const failsRun = ({ phase, continued }: JobResult): boolean => phase === "Failed" && continued !== true;

interface KeyedCell {
  readonly key: string;
  readonly column: number;
  readonly cell: GridCell;
}

/**
 * @param columns the results of each run, oldest first, or undefined while they are loading
 * @param order the IDs of the Workflow's current jobs. Jobs that only the runs have come last.
 */
export function gridRows(columns: readonly (RunResults | undefined)[], order: readonly string[]): GridRow[] {
  // The latest run comes first, so it determines the order of the instances.
  const allCells = columns.map(keyedCells).toReversed().flat();
  const byJob = Map.groupBy(allCells, ({ cell }) => jobOf(cell.id));
  const ids = new Set([...order.filter((id) => byJob.has(id)), ...byJob.keys()]);
  return [...ids].map((id) => {
    const byKey = Map.groupBy(byJob.get(id) ?? [], ({ key }) => key);
    const jobCells = byKey.get(id) ?? [];
    byKey.delete(id);
    const instances = [...byKey].map(([key, cells]) => instanceRow(key, cells));
    return { key: id, label: id, title: id, ...cellsOf(jobCells), instances };
  });
}

/** The values of an instance identify its row, because its index changes when the matrix changes. */
function keyedCells(results: RunResults | undefined, column: number): KeyedCell[] {
  const failures = Map.groupBy(results?.failures ?? [], ({ job }) => job);
  const repeats = new Map<string, number>();
  const jobs = results?.jobs.toSorted((a, b) => indexOf(a.id) - indexOf(b.id)) ?? [];
  return jobs.map((job) => {
    const cell = { ...job, failure: failures.get(job.id)?.[0] };
    if (job.matrix === undefined) return { key: job.id, column, cell };

    // A matrix can list the same values twice.
    const values = `${jobOf(job.id)} ${stableJson(job.matrix)}`;
    const repeat = repeats.get(values) ?? 0;
    repeats.set(values, repeat + 1);
    return { key: `${values} ${repeat}`, column, cell };
  });
}

function instanceRow(key: string, cells: readonly KeyedCell[]): GridRow {
  const { id = key, matrix } = cells[0]?.cell ?? {};
  const title =
    Object.values(matrix ?? {})
      .map(valueText)
      .join(", ") || id;
  return { key, label: jobLabel(id, matrix), title, ...cellsOf(cells), instances: [] };
}

const cellsOf = (cells: readonly KeyedCell[]): Pick<GridRow, "cells" | "failures"> => ({
  cells: new Map(cells.map(({ column, cell }) => [column, cell])),
  failures: cells.filter(({ cell }) => failsRun(cell)).length,
});

/** A matrix with more instances than this starts folded. */
export const foldedInstances = 12;
/** A matrix whose values change in every run could otherwise have thousands of rows. */
export const maxInstanceRows = 256;

const mostFailuresFirst = (rows: readonly GridRow[]): GridRow[] => rows.toSorted((a, b) => b.failures - a.failures);

/** Returns the instances to show. If they do not all fit, the instances with the most failures take precedence. */
export function visibleInstances({ instances }: GridRow, isExpanded: boolean): readonly GridRow[] {
  const limit = isExpanded ? maxInstanceRows : foldedInstances;
  if (instances.length <= limit) return instances;

  const candidates = isExpanded ? instances : instances.filter(({ failures }) => failures > 0);
  const visibleRows = new Set(mostFailuresFirst(candidates).slice(0, limit));
  return instances.filter((instance) => visibleRows.has(instance));
}

/** Returns the job or instance that failed most often. A matrix job counts only if none of its instances failed. */
export function mostFailed(rows: readonly GridRow[]): GridRow | undefined {
  const hasFailed = ({ failures }: GridRow) => failures > 0;
  const innermost = rows.flatMap((row) => (row.instances.some(hasFailed) ? row.instances : [row]));
  return mostFailuresFirst(innermost).find(hasFailed);
}
