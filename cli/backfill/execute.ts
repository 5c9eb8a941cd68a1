import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { findRuns } from "#clients/workflow-history.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { retrying, retryTimeoutOf } from "#sdk/cluster/retrying.ts";
import { printable } from "#sdk/text.ts";
import { wasInterrupted } from "#sdk/workflows/failures.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { parseTime } from "#util/time.ts";
import { type BackfillItem, planBackfill, timeAfterRuns } from "#workflows/schedules/backfill.ts";
import type { Entry } from "#workflows/schedules/scheduled-run.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { jobsWithSource, neededRuntimes, requireRuntimes } from "../cluster/needed-runtimes.ts";
import { bareName } from "../cluster/object-name.ts";
import { readFailureLines } from "../cluster/workflow-failures.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { backfillReuseAdvice } from "../reuse/command-line.ts";
import { continuationCommand } from "./continuation.ts";
import { followRun } from "./follow.ts";
import { waitUntilUnblocked } from "./forbid.ts";
import { type BackfillFlags, readEntry, selectTimes } from "./prepare.ts";

const descriptions: Record<BackfillItem["state"], (run: string) => string> = {
  missing: (run) => `would start ${run}`,
  active: (run) => `would wait for ${run}`,
  succeeded: (run) => `skipped, because ${run} has succeeded`,
  due: () => "skipped, because the schedule is going to start this run",
};

/** The times that a backfill has to start or wait for. */
interface Work {
  readonly entry: Entry;
  readonly items: readonly BackfillItem[];
  readonly maxActive: number;
}

/** The times that have not succeeded. A time whose run has failed maps to that run. */
type Remaining = ReadonlyMap<BackfillItem, WorkflowRun | undefined>;

/** Starts the missing runs of a range of scheduled times, and reports their results. */
export async function backfill(argument: string, flags: BackfillFlags, cluster: ClusterContext): Promise<ExitCode> {
  const { env, clock } = cluster;
  const name = bareName(workflows, argument);
  const entry = await readEntry(name, flags.entry, cluster);
  const now = clock.now();
  const times = selectTimes(entry, flags, now);
  const { runs, searched } = await findRuns(name, Math.min(...times), cluster);
  env.err.write(`Searched ${searched}. krt cannot know about deleted runs, so their times run again.\n`);
  const rerunBefore = flags.rerun ? new Date(timeAfterRuns(runs)).toISOString() : flags.rerunBefore;
  const items = planBackfill(entry, times, runs, { now, rerunBefore: parseTime(rerunBefore) });
  // The runs of an interrupted backfill come first, so that they count toward the limit.
  const open = ["active", "missing"].flatMap((state) => items.filter((item) => item.state === state));
  const skipped = items.filter((item) => !open.includes(item));
  for (const { scheduledTime, state, run } of flags.dryRun ? items : skipped)
    env.out.write(`${scheduledTime}  ${descriptions[state](run.metadata.name)}\n`);
  if (flags.dryRun) {
    env.out.write(`${open.length} to run, ${skipped.length} skipped (dry run)\n`);
    return exitCodes.succeeded;
  }

  const needs = await neededRuntimes(jobsWithSource(entry.workflow.spec), async () => undefined);
  await requireRuntimes(needs, new Set(), cluster);
  const work = { entry, items: open, maxActive: maxActiveOf(entry, flags, cluster) };

  function commandFor(remaining: Remaining): string {
    const from = items.find((item) => remaining.has(item))?.scheduledTime ?? flags.from;
    const to = items.at(-1)?.scheduledTime ?? from;
    return continuationCommand(name, { ...flags, from, to, rerunBefore }, cluster);
  }

  const failed = await runAll(work, cluster, (remaining) => {
    const command = commandFor(remaining);
    env.err.write(`The backfill has stopped, but its active runs continue. To resume it, run:\n  ${command}\n`);
  });
  env.out.write(`${open.length - failed.size} succeeded, ${failed.size} failed, ${skipped.length} skipped\n`);
  if (failed.size === 0) return exitCodes.succeeded;

  env.err.write(`After you fix the cause, start new runs for the failed times:\n  ${commandFor(failed)}\n`);
  const failedRuns = items.flatMap((item) => failed.get(item) ?? []);
  for (const line of backfillReuseAdvice(failedRuns, cluster)) env.err.write(`${line}\n`);
  return exitCodes.failed;
}

function maxActiveOf(entry: Entry, { maxActive }: BackfillFlags, { env }: ClusterContext): number {
  if (maxActive === undefined) return mayOverlap(entry) ? 3 : 1;
  if (maxActive === 1 || entry.spec.concurrencyPolicy !== "Forbid") return maxActive;

  env.err.write(
    `Warning: --max-active ${maxActive} does not apply, because the entry has concurrencyPolicy: Forbid. The runs start one at a time.\n`,
  );
  return 1;
}

/** In a concurrency group, the scheduled run would have to wait behind all active runs of the backfill. */
function mayOverlap({ spec: { concurrencyPolicy = "Allow" }, workflow: { spec } }: Entry): boolean {
  const parts = [spec, spec.github?.workflow, ...Object.values(spec.jobs).flatMap((job) => [job, job.github])];
  return concurrencyPolicy === "Allow" && parts.every((part) => part?.concurrency === undefined);
}

/**
 * @param onStop called with the times that have not succeeded, if the backfill stops early
 * @returns the times that have failed
 */
async function runAll(
  { entry, items, maxActive }: Work,
  cluster: ClusterContext,
  onStop: (remaining: Remaining) => void,
): Promise<Remaining> {
  const { env } = cluster;
  const stopped = new AbortController();
  const signal = AbortSignal.any([env.interrupted, stopped.signal]);
  const shared = { ...cluster, ...retrying(cluster, retryTimeoutOf({}), signal), signal };
  const queue = items.values();
  const remaining = new Map<BackfillItem, WorkflowRun | undefined>(items.map((item) => [item, undefined]));
  let finished = 0;

  async function work(): Promise<void> {
    let previous: WorkflowRun | undefined;
    for (const item of queue) {
      signal.throwIfAborted();
      const context = { ...shared, note: (text: string) => env.out.write(`${item.scheduledTime}  ${text}\n`) };
      const { name } = item.run.metadata;
      if (item.state === "missing") {
        if (entry.spec.concurrencyPolicy === "Forbid") await waitUntilUnblocked(entry, name, previous, context);

        await context.client.of(workflowRuns).create(item.run, { fieldValidation: "Strict" }).catch(ignoreExisting);
      }

      context.note(`${item.state === "missing" ? "started" : "waiting for"} ${name}`);
      previous = await followRun(name, context);
      if (previous?.status?.phase === "Succeeded") remaining.delete(item);
      else remaining.set(item, previous);

      const result = await describeEnd(previous, context);
      context.note(`[${++finished}/${items.length}] ${name} ${result}`);
    }
  }

  await Promise.all(Array.from({ length: maxActive }, () => work().catch((error: unknown) => stopped.abort(error))));
  if (finished === items.length) return remaining;

  onStop(remaining);
  throw signal.reason;
}

/** Another backfill, or a request whose response was lost, can have created the run. */
function ignoreExisting(error: unknown): void {
  if (!isAlreadyExists(error)) throw error;
}

async function describeEnd(run: WorkflowRun | undefined, cluster: ClusterContext): Promise<string> {
  if (run === undefined) return "was deleted";
  if (run.status?.phase === "Succeeded") return "succeeded";

  // An error here must not stop the backfill.
  const failures = await readUsedRuns(run, cluster)
    .then((used) => readFailureLines({ run, used }, cluster))
    .catch((): string[] => []);
  const isExplained = failures.length > 0 && !wasInterrupted(run.status ?? {});
  const heading = isExplained ? "failed:" : `failed: ${printable(run.status?.message ?? "")}`;
  return [heading, ...failures].join("\n  ");
}
