import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { retrying, retryTimeoutOf } from "#sdk/cluster/retrying.ts";
import { waitFor } from "#sdk/cluster/wait.ts";
import { printable } from "#sdk/text.ts";
import { type BackfillItem, planBackfill } from "#workflows/backfill.ts";
import type { Entry } from "#workflows/scheduled-run.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { jobsWithSource, neededRuntimes, requireRuntimes } from "../cluster/needed-runtimes.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type BackfillFlags, findRuns, readEntry, selectTimes } from "./prepare.ts";

const descriptions: Record<BackfillItem["state"], (run: string) => string> = {
  missing: (run) => `would start ${run}`,
  active: (run) => `would wait for ${run}`,
  succeeded: (run) => `skipped, because ${run} has succeeded`,
  due: () => "skipped, because the schedule is going to start this run",
};

/** Starts the missing runs of a range of scheduled times, and reports their results. */
export async function backfill(argument: string, flags: BackfillFlags, cluster: ClusterContext): Promise<ExitCode> {
  const { env, clock } = cluster;
  const name = bareName(workflows, argument);
  const entry = await readEntry(name, flags.entry, cluster);
  const now = clock.now();
  const times = selectTimes(entry, flags, now);
  const { runs, searched } = await findRuns(name, Math.min(...times), cluster);
  env.err.write(`Searched ${searched}. krt cannot know about deleted runs, so their times run again.\n`);
  const items = planBackfill(entry, times, runs, { now, rerun: flags.rerun });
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
  const failed = await runAll(open, flags.maxActive ?? (mayOverlap(entry) ? 3 : 1), cluster);
  env.out.write(`${open.length - failed} succeeded, ${failed} failed, ${skipped.length} skipped\n`);
  return failed === 0 ? exitCodes.succeeded : exitCodes.failed;
}

/** The members of a concurrency group would displace each other. */
function mayOverlap({ spec: { concurrencyPolicy = "Allow" }, workflow: { spec } }: Entry): boolean {
  const parts = [spec, spec.github?.workflow, ...Object.values(spec.jobs).flatMap((job) => [job, job.github])];
  return concurrencyPolicy === "Allow" && parts.every((part) => part?.concurrency === undefined);
}

/** Returns the number of runs that did not succeed. */
async function runAll(items: readonly BackfillItem[], maxActive: number, cluster: ClusterContext): Promise<number> {
  const { env } = cluster;
  const stopped = new AbortController();
  const signal = AbortSignal.any([env.interrupted, stopped.signal]);
  const context = retrying(cluster, retryTimeoutOf({}), signal);
  const queue = items.values();
  let [finished, failed] = [0, 0];

  async function work(): Promise<void> {
    for (const { scheduledTime, state, run } of queue) {
      signal.throwIfAborted();
      const { name } = run.metadata;
      if (state === "missing")
        await context.client.of(workflowRuns).create(run, { fieldValidation: "Strict" }).catch(ignoreExisting);
      env.out.write(`${scheduledTime}  ${state === "missing" ? "started" : "waiting for"} ${name}\n`);
      const ended = await orNothing(
        waitFor(workflowRuns, name, ({ status }) => hasEnded(status?.phase), signal, context),
      );
      if (ended?.status?.phase !== "Succeeded") failed++;
      env.out.write(`${scheduledTime}  [${++finished}/${items.length}] ${name} ${describeEnd(ended)}\n`);
    }
  }

  await Promise.all(Array.from({ length: maxActive }, () => work().catch((error: unknown) => stopped.abort(error))));
  if (finished === items.length) return failed;
  env.err.write("The backfill has stopped, but its active runs continue. To resume it, run the command again.\n");
  throw signal.reason;
}

/** Another backfill, or a request whose response was lost, can have created the run. */
function ignoreExisting(error: unknown): void {
  if (!isAlreadyExists(error)) throw error;
}

function describeEnd(run: WorkflowRun | undefined): string {
  if (run === undefined) return "was deleted";
  return run.status?.phase === "Succeeded" ? "succeeded" : `failed: ${printable(run.status?.message ?? "")}`;
}
