/** How the result and the preview of a Retry or a Skip describe the next attempt. */
import type { StepSpec } from "#api/kinds/job.ts";
import type { RetrySpec } from "#test/workflows/generator/retry.ts";
import { hasStatusFunction } from "#test/workflows/interpreter/expressions.ts";
import { conclusionOf, dependenciesOf, isDue, isUnfinished, required } from "#test/workflows/interpreter/state.ts";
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

type Outlook = "runs" | "undecided" | "skipped" | "discarded";

/** Evaluates the conditions of the reopened jobs as if every job that runs succeeds. */
function outlooks({ next, jobs: members }: NextAttempt): (job: string) => Outlook {
  const { workflow } = next;
  const jobs = new Map(next.jobs);
  const known = new Map<string, Outlook>();

  function evaluate(id: string): Outlook {
    const condition = workflow.jobs[id]?.if;
    const before = dependenciesOf(workflow, id);
    const running = before.filter((need) => !next.jobs.has(need) && outlookOf(need) !== "skipped");
    if (id === "source" || members.some((each) => each.job === id && each.id !== id)) return "runs";
    if (!hasStatusFunction(condition) && before.some((need) => conclusionOf(required(jobs.get(need))) !== "success"))
      return "skipped";
    if (running.some((need) => new RegExp(`(needs|jobs)\\.${need}\\.(?!result)`).test(`${condition}`)))
      return "undecided";
    return isDue({ ...next, jobs }, id) ? "runs" : "skipped";
  }

  function outlookOf(id: string): Outlook {
    const outlook = known.get(id) ?? evaluate(id);
    const keepsFailure = members.some(
      ({ job, fate, last }) => job === id && fate === "kept" && isUnfinished(required(last)),
    );
    known.set(id, outlook);
    jobs.set(id, { phase: outlook === "skipped" ? "Skipped" : keepsFailure ? "Failed" : "Succeeded" });
    return outlook;
  }

  return outlookOf;
}

function announcedJobs(attempt: NextAttempt): { path: string; outlook: Outlook }[] {
  const outlookOf = outlooks(attempt);
  return attempt.jobs.flatMap(({ id, job, fate, keptCall }) => {
    if (fate !== "reopened") return [];

    const own = outlookOf(job);
    const isCleanup = hasStatusFunction(attempt.next.workflow.jobs[job]?.if);
    if (own === "skipped")
      return attempt.old.jobs.get(job)?.phase === "Succeeded" && !isCleanup ? [{ path: id, outlook: "discarded" }] : [];
    if (!keptCall) return [{ path: id, outlook: own }];
    return announcedJobs(keptCall).map(({ path, outlook }) => ({
      path: `${id}/${path}`,
      outlook: outlook === "runs" ? own : outlook,
    }));
  });
}

export function describeNextAttempt(attempt: NextAttempt, { failedItems, fromFailedStep }: RetrySpec = {}): string {
  const reopened = everyJob(attempt).filter(({ fate }) => fate === "reopened");
  const announced = announcedJobs(attempt);
  const pathsOf = (wanted: Outlook) => announced.filter(({ outlook }) => outlook === wanted).map(({ path }) => path);
  const [running, undecided, discarded] = [pathsOf("runs"), pathsOf("undecided"), pathsOf("discarded")];
  const count = running.length === 1 ? "1 job" : `${running.length} jobs`;
  const removed = removedInstances(attempt);
  const left = attempt.jobs.filter(({ fate, last }) => fate === "kept" && isUnfinished(required(last)));

  return [
    running.length > 0 ? `${count} will run again (${list(running)})` : "no jobs will run again",
    undecided.length > 0 && `the new outputs decide whether to run ${list(undecided)}`,
    discarded.length > 0 && `now skipped, without their earlier results: ${list(discarded)}`,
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
