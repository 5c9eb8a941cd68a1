/** Describes the plan of a run that reuses results. */
import type { PlannedJob, ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { describeSameSource, outdatedJobs } from "#api/workflows/reuse.ts";
import { printable } from "#sdk/text.ts";
import { listOf } from "#util/list-of.ts";
import { keptItemCountIn } from "#workflows/reuse/keepable-items.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { reuseCommandLine } from "./command-line.ts";
import { takenOverLines } from "./taken-over-lines.ts";

const verbs: Readonly<Record<PlannedJob["decision"], string>> = { Run: "run", Keep: "keep", LeaveOut: "leave out" };

/** A brief plan shows more jobs that do not run, and have the same cause, as one line. */
const maxEqualJobs = 3;
const maxBriefFiles = 3;

/**
 * Returns no lines until the run has a plan.
 *
 * @param isBrief whether to shorten the plan, because the output of the run follows
 */
export function planLines(run: WorkflowRun, cluster: ClusterContext, { isBrief = false } = {}): string[] {
  const { reuse } = run.status ?? {};
  if (reuse?.jobs === undefined) return [];

  const outdated = outdatedJobs(run.status);
  const ids = withoutKeptItems(outdated).map(({ id }) => id);
  const when = run.status?.completionTime === undefined ? " after this run has finished" : "";
  const advice = [
    `To run ${ids.length === 1 ? "it" : "them"}${when}, use:`,
    `  ${reuseCommandLine(run, cluster, ids)}`,
  ];
  return describe(reuse, run.spec, outdated, advice, isBrief);
}

/** Repeats the warnings of the plan, which the output of the jobs has pushed out of view. */
export const outdatedLines = ({ status }: WorkflowRun): string[] => warnings(outdatedJobs(status)).map(printable);

/** @param spec the run that the command would create */
export function dryRunLines(reuse: ReuseStatus, { spec }: WorkflowRun): string[] {
  const outdated = reuse.jobs?.filter(({ changes }) => changes !== undefined) ?? [];
  const flag = spec.onlyJobs === undefined ? "--rerun" : "--job";
  const repeatable = withoutKeptItems(outdated);
  const added = repeatable.map(({ id }) => `${flag} ${id}`);
  const removed = repeatable.filter(({ id }) => spec.reuse?.keep?.includes(id)).map(({ id }) => `--keep ${id}`);

  const removal = removed.length > 0 ? `, and remove ${removed.join(" ")}` : "";
  const advice = `To run ${repeatable.length === 1 ? "it" : "them"}, add ${added.join(" ")}${removal}.`;
  return [...describe(reuse, spec, outdated, [advice]), "", "This was a dry run. No job was started."];
}

function describe(
  reuse: ReuseStatus,
  spec: WorkflowRunSpec,
  outdated: readonly PlannedJob[],
  advice: readonly string[],
  isBrief = false,
): string[] {
  const { name, jobs: allJobs = [], changedFiles = [] } = reuse;
  const jobs = isBrief ? foldEqualJobs(allJobs) : allJobs;
  const isInWarning = (file: string): boolean => outdated.some(({ changes }) => changes?.includes(file));
  const listsFiles = changedFiles.some((file) => !isBrief || !isInWarning(file));

  const { scheduledTime } = spec;
  const widthOf = (texts: readonly string[]) => Math.max(...texts.map((text) => text.length));
  const verbWidth = widthOf(jobs.map(({ decision }) => verbs[decision]));
  const idWidth = widthOf(jobs.map(({ id }) => id));

  return [
    `Reusing WorkflowRun ${name}:`,
    ...jobs.map(
      ({ id, decision, message }) => `  ${verbs[decision].padEnd(verbWidth)}  ${id.padEnd(idWidth)}  ${message}`,
    ),
    ...(scheduledTime === undefined ? [] : [`Scheduled time: ${scheduledTime} (inherited from ${name})`]),
    ...takenOverLines(reuse, spec),
    ...(reuse.sameSource ? [describeSameSource(name)] : []),
    ...(listsFiles ? [`Changed files: ${listOf(changedFiles, isBrief ? maxBriefFiles : changedFiles.length)}`] : []),
    ...(isBrief || (jobs.every(({ decision }) => decision === "Run") && outdated.length === 0)
      ? []
      : ["Secrets and images are not compared."]),
    ...warnings(outdated),
    ...(withoutKeptItems(outdated).length > 0 ? advice : []),
  ].map(printable);
}

function foldEqualJobs(jobs: readonly PlannedJob[]): PlannedJob[] {
  const keyOf = ({ decision, message }: PlannedJob): string => `${decision} ${message}`;
  const groups = Map.groupBy(jobs, keyOf);
  return jobs.flatMap((job) => {
    const equal = groups.get(keyOf(job)) ?? [];
    if (job.decision === "Run" || equal.length <= maxEqualJobs) return [job];
    return job === equal[0] ? [{ ...job, id: `${job.id} and ${equal.length - 1} more` }] : [];
  });
}

/** Running a job that has kept items again would repeat all of its items, so krt does not advise it. */
const withoutKeptItems = (jobs: readonly PlannedJob[]): PlannedJob[] => jobs.filter(({ keptItems }) => !keptItems);

const warnings = (outdated: readonly PlannedJob[]): string[] => [
  ...outdated.filter(({ keptItems }) => keptItems).map(itemWarning),
  ...resultWarnings(withoutKeptItems(outdated)),
];

function itemWarning({ id, message, changes = [] }: PlannedJob): string {
  const count = keptItemCountIn(message);
  const items = `${count} kept ${count === 1 ? "item" : "items"}`;
  return `Warning: ${items} of job ${id} ran before the ${changes.length === 1 ? "change" : "changes"} to ${listOf(changes)}.`;
}

/** Returns one line for each group of jobs that have the same changes. */
function resultWarnings(outdated: readonly PlannedJob[]): string[] {
  const groups = Map.groupBy(outdated, ({ changes = [] }) => JSON.stringify(changes.toSorted()));
  return [...groups.values()].map((jobs) => {
    const ids = listOf(
      jobs.map(({ id }) => id),
      jobs.length,
    );
    const results = jobs.length === 1 ? `result of job ${ids}` : `results of jobs ${ids}`;
    return `Warning: changes to ${listOf(jobs[0]?.changes ?? [])} may affect the kept ${results}.`;
  });
}
