/** Reads and checks everything that a backfill needs before it starts a run. */

import type { Workflow } from "#api/kinds/workflow.ts";
import { workflows } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { waitFor, withTimeout } from "#sdk/cluster/wait.ts";
import { timesBetween } from "#workflows/schedules/backfill.ts";
import { type Entry, recordedEntries } from "#workflows/schedules/scheduled-run.ts";
import type { ClusterContext } from "../cluster/context.ts";
import type { ClusterFlags } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { distinguishingInputs } from "../output/schedule-inputs.ts";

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

  const specs = entries.map(({ spec }) => spec);
  throw new CliError(
    `Workflow ${name} has ${index === undefined ? "several schedule entries" : `no schedule entry ${index}`}`,
    {
      details: entries.map(({ index, spec }) => `${index}: ${spec.cron}${distinguishingInputs(spec, specs)}`),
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

  const count = times.length === 0 ? "no" : `more than ${maxTimes}`;
  const advice = times.length === 0 ? "Check --from and --to." : "Split the range.";
  throw new CliError(`the schedule "${spec.cron}" has ${count} past times from ${from} to ${to ?? "now"}`, { advice });
}
