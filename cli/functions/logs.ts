import { scalingOf } from "#api/functions/replicas.ts";
import { findFunction } from "#sdk/functions/manage.ts";
import { readFunctionLog } from "#sdk/logs/function-log.ts";
import type { RunLogOptions } from "#sdk/logs/logs.ts";
import { replicaPrefixer } from "#sdk/logs/merge.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { ItemWriter } from "../cluster/item-writer.ts";
import { noAgentAdvice } from "../cluster/log-errors.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

/**
 * Prints the merged logs of a Function's replicas.
 *
 * @throws CliError after the readable logs, if the store of another log had no agent
 */
export async function showFunctionLogs(
  name: string,
  options: RunLogOptions,
  { timestamps }: { readonly timestamps: boolean },
  cluster: ClusterContext,
): Promise<void> {
  const { env } = cluster;
  const found = await findFunction(name, cluster);
  if (found?.status?.desiredReplicas === 0) {
    const next =
      scalingOf(found.spec).maxReplicas === 0
        ? `To start a replica, run \`${env.invokedAs} function scale ${name} --replicas 1\`.`
        : "The next call starts a replica.";
    env.err.write(`Function ${name} is scaled to 0 replicas. ${next}\n`);
  }

  const withPrefix = replicaPrefixer();
  using writer = new ItemWriter(env, timestamps);
  const timedOutRuntimes = new Set<string>();
  for await (const items of readFunctionLog(name, options, { ...cluster, timedOutRuntimes }, env.interrupted)) {
    if (env.interrupted.aborted) return;

    for (const item of items.flatMap(withPrefix)) writer.write(item);
  }

  const [runtime] = timedOutRuntimes;
  if (runtime === undefined || env.interrupted.aborted) return;
  throw new CliError(`the log of Function ${name} is incomplete, because no Pod of Runtime ${runtime} responded`, {
    exitCode: exitCodes.platform,
    advice: noAgentAdvice(runtime, cluster.namespace),
  });
}
