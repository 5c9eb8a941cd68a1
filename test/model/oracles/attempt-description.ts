/** How the result and the preview of a Retry or a Skip describe the next attempt. */
import type { StepSpec } from "#api/kinds/job.ts";
import type { RetrySpec } from "#test/workflows/generator/retry.ts";
import { isUnfinished, required } from "#test/workflows/interpreter/state.ts";
import { listOf } from "#util/list-of.ts";
import type { NextAttempt, NextJob } from "./next-attempt.ts";

const list = (names: Iterable<string>) => listOf(new Set(names), Number.POSITIVE_INFINITY);

type PlacedJob = NextJob & { readonly path: string; readonly attempt: NextAttempt };

/** Lists the jobs of a run and of the child runs that it keeps. */
export const everyJob = (attempt: NextAttempt, prefix = ""): PlacedJob[] =>
  attempt.jobs.flatMap((job) => [
    { ...job, path: prefix + job.id, attempt },
    ...(job.keptCall ? everyJob(job.keptCall, `${prefix}${job.id}/`) : []),
  ]);

export function describeNextAttempt(attempt: NextAttempt, { failedItems, fromFailedStep }: RetrySpec = {}): string {
  const reopened = everyJob(attempt).filter(({ fate }) => fate === "reopened");
  const running = reopened.filter(({ keptCall }) => !keptCall).map(({ path }) => path);
  const count = running.length === 1 ? "1 job" : `${running.length} jobs`;
  const removed = removedInstances(attempt);
  const left = attempt.jobs.filter(({ fate, last }) => fate === "kept" && isUnfinished(required(last)));

  return [
    running.length > 0 ? `${count} will run again (${list(running)})` : "no jobs will run again",
    removed.length > 0 && `no longer in the matrix: ${list(removed)}`,
    ...(failedItems ? describeItems(reopened) : []),
    fromFailedStep && describeSteps(reopened),
    left.length > 0 &&
      `the run will fail again, and dependent jobs can be skipped, unless you also retry ${list(left.map(({ id }) => id))}`,
  ]
    .filter(Boolean)
    .join("; ");
}

function removedInstances({ old, jobs }: NextAttempt): string[] {
  const remaining = new Set(jobs.map(({ last }) => last));
  return [...old.jobs].flatMap(([id, job]) =>
    remaining.has(job)
      ? []
      : (job.instances ?? []).flatMap((each, index) => (remaining.has(each) ? [] : `${id}.${index}`)),
  );
}

function describeItems(reopened: readonly PlacedJob[]): (string | false)[] {
  const failedItems = reopened.filter(({ keepsBatch }) => keepsBatch).map(({ path }) => path);
  const allItems = reopened.flatMap(({ keepsBatch, last, path, id, job, attempt }) => {
    const owner = path.slice(0, -id.length) + job;
    if (last?.instances) return last.instances.flatMap(({ hasBatch }, index) => (hasBatch ? `${owner}.${index}` : []));
    if (keepsBatch || !last?.hasBatch) return [];
    // The name of an instance that has moved is its former ID.
    return last.matrix ? `${owner}.${attempt.old.jobs.get(job)?.instances?.indexOf(last)}` : owner;
  });
  return [
    failedItems.length + allItems.length === 0 && "no job has failed items",
    failedItems.length > 0 && `only the failed items run in: ${list(failedItems)}`,
    allItems.length > 0 && `all items run, because the earlier results cannot be reused, in: ${list(allItems)}`,
  ];
}

function describeSteps(reopened: readonly PlacedJob[]): string {
  const positions = reopened.flatMap(({ path, job, keptSteps, attempt }) => {
    if (keptSteps === undefined) return [];

    const isOpen = ({ id = "" }: StepSpec) => keptSteps[id]?.isInterrupted;
    const step = attempt.old.workflow.jobs[job]?.steps?.find(isOpen);
    return step ? `${path}/${step.id}` : `the end of ${path}`;
  });
  if (positions.length === 0) return "every job starts from its first step";
  return `the run continues from ${list(positions)} with the files of the failed attempt`;
}
