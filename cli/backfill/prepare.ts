/** Reads and checks everything that a backfill needs before it starts a run. */

import { archiveSelector } from "#api/archive-api.ts";
import { findCondition } from "#api/conditions.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { isIgnoredAfterRestore } from "#api/restored.ts";
import { isTrial } from "#api/trials.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { listArchived } from "#kube/archive-client.ts";
import { createSummaryClient, listAll } from "#kube/client.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { waitFor, withTimeout } from "#sdk/cluster/wait.ts";
import { timesBetween } from "#workflows/backfill.ts";
import { type Entry, recordedEntries } from "#workflows/scheduled-run.ts";
import type { ClusterContext } from "../cluster/context.ts";
import type { ClusterFlags } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

export interface BackfillFlags extends ClusterFlags {
  readonly from: string;
  readonly to?: string;
  readonly entry?: number;
  readonly maxActive?: number;
  readonly rerun?: true;
  readonly rerunBefore?: string | undefined;
  readonly dryRun?: true;
}

const maxTimes = 1000;

/** The clocks of the controller and the API server differ, so a run can seem to be older than its scheduled time. */
const maxSkewMs = 3_600_000;

export async function readEntry(name: string, index: number | undefined, cluster: ClusterContext): Promise<Entry> {
  const workflow = await checkedWorkflow(name, cluster);
  const valid = findCondition(workflow.status?.conditions, "Valid");
  if (valid?.status === "False") throw new CliError(`Workflow ${name} is invalid: ${valid.message}`);
  const entries = recordedEntries(workflow) ?? [];
  if (entries.length === 0)
    throw new CliError(`Workflow ${name} has no schedule`, {
      advice: "Add an entry to on.schedule. It can be suspended.",
    });
  const entry = index === undefined && entries.length > 1 ? undefined : entries[index ?? 0];
  if (entry !== undefined) return entry;
  throw new CliError(
    `Workflow ${name} has ${index === undefined ? "several schedule entries" : `no schedule entry ${index}`}`,
    {
      details: entries.map((each) => `${each.index}: ${each.spec.cron}`),
      advice: "Select one with --entry INDEX.",
    },
  );
}

/** The entries of a Workflow that was just applied have no IDs yet. */
function checkedWorkflow(name: string, cluster: ClusterContext): Promise<Workflow> {
  return withTimeout(
    { timeoutSeconds: 60, signal: cluster.env.interrupted },
    cluster.clock,
    (signal) => waitFor(workflows, name, (workflow) => recordedEntries(workflow) !== undefined, signal, cluster),
    () => {
      const advice = "Run `krt doctor` to check the controller.";
      throw new CliError(`the controller has not checked Workflow ${name}`, { advice, exitCode: exitCodes.platform });
    },
  );
}

export function selectTimes({ spec }: Entry, { from, to }: BackfillFlags, now: number): number[] {
  const times = [...timesBetween(spec, from, to, now).take(maxTimes + 1)];
  if (times.length > 0 && times.length <= maxTimes) return times;
  const [count, advice] =
    times.length === 0 ? ["no", "Check --from and --to."] : [`more than ${maxTimes}`, "Split the range."];
  throw new CliError(`the schedule "${spec.cron}" has ${count} past times from ${from} to ${to ?? "now"}`, { advice });
}

/** Whether a run in the cluster does the work of the Workflow, or has done it. */
export const countsFor = (workflow: string, run: WorkflowRun): boolean =>
  run.spec.workflowRef?.name === workflow &&
  !isTrial(run) &&
  (hasEnded(run.status?.phase) || !isIgnoredAfterRestore(run));

/** Lists the top-level runs of a Workflow. An archive that is down is an error, because its successes would run again. */
export async function findRuns(
  workflow: string,
  firstTime: number,
  { client, namespace }: ClusterContext,
): Promise<{ readonly runs: WorkflowRun[]; readonly searched: string }> {
  // The cluster is read first, so a run that moves to the archive in the meantime is in at least one list.
  const { items } = await listAll(createSummaryClient(client.transport).of(workflowRuns), {
    namespace,
    labelSelector: `!${labels.workflowRunUID}`,
  });
  const live = items.filter((run) => countsFor(workflow, run));
  try {
    const fieldSelector = archiveSelector({ workflow, since: new Date(Math.max(0, firstTime - maxSkewMs)) });
    const archived = await listArchived(client, { namespace, fieldSelector, limit: Infinity });
    return {
      runs: [...live, ...archived.items.filter((run) => !isTrial(run))],
      searched: "the cluster and the archive",
    };
  } catch (error) {
    if (isNotFound(error)) return { runs: live, searched: "the cluster, which has no archive" };
    if (isForbidden(error)) return { runs: live, searched: "only the cluster, because you may not read an archive" };
    throw error;
  }
}
