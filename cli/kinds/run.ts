/** The verbs that differ for Runs. */

import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { readArtifactLifetime } from "#clients/artifact-owner.ts";
import type { RunLogOptions } from "#sdk/logs/logs.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { ItemWriter } from "../cluster/item-writer.ts";
import { whyNotStarted } from "../cluster/run-end.ts";
import { readLog } from "../cluster/run-logs.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { describeRun } from "../output/describe-run.ts";
import type { VerbFlags } from "./types.ts";

export async function describe(run: Run, { client, clock }: ClusterContext): Promise<string[]> {
  const lifetime = run.status?.artifactRefs && (await readArtifactLifetime(client, run));
  return describeRun(run, clock.now(), lifetime);
}

export async function logs(
  name: string,
  options: RunLogOptions,
  { timestamps }: VerbFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env } = cluster;
  const isExplained = options.follow === true && (await explainNotStarted(name, true, cluster));
  let isEmpty = true;
  {
    using writer = new ItemWriter(env, timestamps === true);
    for await (const items of await readLog(name, options, cluster, env.interrupted)) {
      if (env.interrupted.aborted) break;

      isEmpty = false;
      for (const item of items) writer.write(item);
    }
  }

  if (isEmpty && !isExplained) await explainNotStarted(name, false, cluster);
  return exitCodes.succeeded;
}

/** Explains an empty log if the Run's program has not started. Returns whether it printed an explanation. */
async function explainNotStarted(
  name: string,
  follow: boolean,
  { client, namespace, env }: ClusterContext,
): Promise<boolean> {
  // A user who cannot get Runs may still be able to read logs. The log request reports any other problem.
  const run = await client
    .of(runs)
    .get({ name, namespace })
    .catch(() => undefined);
  // When following, a Run that is about to start needs no explanation.
  const reason = run === undefined || (follow && run.status?.reason === undefined) ? undefined : whyNotStarted(run);
  if (reason !== undefined) env.err.write(`krt: Run ${name} ${reason}\n`);
  return reason !== undefined;
}
