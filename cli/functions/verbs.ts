/** The verbs that differ for Functions. */

import type { FunctionResource } from "#api/kinds/function.ts";
import { ifVisible } from "#sdk/functions/manage.ts";
import { listReplicas } from "#sdk/functions/replicas.ts";
import type { RunLogOptions } from "#sdk/logs/logs.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { VerbFlags } from "../kinds/types.ts";
import { describeFunction } from "../output/describe-function.ts";
import { showFunctionLogs } from "./logs.ts";

export async function describe(found: FunctionResource, cluster: ClusterContext): Promise<string[]> {
  const replicas = await ifVisible(listReplicas(found.metadata.name, cluster));
  return describeFunction(found, replicas ?? [], cluster.clock.now());
}

export async function logs(
  name: string,
  options: RunLogOptions,
  { timestamps }: VerbFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  await showFunctionLogs(name, options, { timestamps: timestamps === true }, cluster);
  return exitCodes.succeeded;
}
