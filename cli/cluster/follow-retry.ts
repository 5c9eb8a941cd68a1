/** `--follow` of `krt workflow retry` and `krt workflow skip` */
import { workflowRuns } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { readFamily } from "#sdk/workflows/family.ts";
import { stepRuns } from "#sdk/workflows/step-runs.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { type EarlierWork, followWorkflowRun } from "./follow-workflow.ts";

/** Reads a run before an action reopens it. A missing run is left for the action to report. */
export async function readEarlierWork(name: string, cluster: ClusterContext): Promise<EarlierWork | undefined> {
  const { client, namespace } = cluster;
  const run = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
  if (run === undefined) return undefined;
  const family = await readFamily(run, cluster);
  return {
    run,
    used: new Map(family.workflowRuns.map((called) => [called.metadata.name, called])),
    runNames: new Set(stepRuns(run, family).steps.map(({ runName }) => runName)),
  };
}

/** A run that a Retry or a Skip has continued. */
export interface ReopenedRun {
  readonly earlier: EarlierWork;
  readonly actionMessage: string;
}

/** Follows the new attempt. A failure repeats the notice about old code, which has scrolled away by then. */
export async function followReopenedRun(
  name: string,
  { earlier, actionMessage }: ReopenedRun,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const code = await followWorkflowRun(name, true, true, cluster, earlier);
  if (code !== exitCodes.failed) return code;
  const { newRunHint } = await import("./new-run-hint.ts");
  const hint = await newRunHint(name, actionMessage, cluster);
  if (hint.length > 0) cluster.env.out.write(`\n${hint.join("\n")}\n`);
  return code;
}
