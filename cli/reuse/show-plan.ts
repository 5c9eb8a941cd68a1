/** Prints the plan of a run that krt does not follow, and the plan of a dry run. */
import { loadDialects } from "#add-ons/index.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { waitFor, withTimeout } from "#sdk/cluster/wait.ts";
import { printable } from "#sdk/text.ts";
import { previewReuse } from "#sdk/workflows/preview-reuse.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { rethrowAsReuseError } from "./earlier-run.ts";
import { dryRunLines, planLines } from "./plan-lines.ts";

/** A comparison takes a moment on a warm Pod. The command must not wait for a Pod that may never start. */
const timeoutSeconds = 30;

const isDecided = ({ status }: WorkflowRun): boolean => status?.reuse?.confirmed === true || hasEnded(status?.phase);

/**
 * Waits for the plan, and prints it on standard error, because scripts read the run's name from standard output.
 *
 * @throws CliError if the run cannot reuse the earlier run
 */
export async function showPlan({ metadata }: WorkflowRun, cluster: ClusterContext): Promise<void> {
  const { env, clock } = cluster;
  const { name, namespace = cluster.namespace } = metadata;
  const run = await withTimeout<WorkflowRun | undefined>(
    { timeoutSeconds, signal: env.interrupted },
    clock,
    (signal) => waitFor(workflowRuns, name, isDecided, signal, { ...cluster, namespace }),
    async () => undefined,
  );

  if (run === undefined) {
    const command = `${env.invokedAs} workflow describe ${name} -n ${namespace}`;
    env.err.write(`The run has no plan yet. To see the plan later, use \`${command}\`.\n`);
  } else if (run.status?.reuse?.confirmed) {
    env.err.write(`${planLines(run, { ...cluster, namespace }, { isBrief: true }).join("\n")}\n`);
  } else {
    const { message = "it has no plan" } = run.status ?? {};
    throw new CliError(`WorkflowRun ${name} failed: ${printable(message)}`, { exitCode: exitCodes.failed });
  }
}

/** @param run the run that the command would create */
export async function showDryRun(run: WorkflowRun, earlier: WorkflowRun, cluster: ClusterContext): Promise<void> {
  await loadDialects();

  const { env } = cluster;
  const { namespace = cluster.namespace } = run.metadata;
  const plan = await previewReuse(run, earlier, { ...cluster, namespace }, env.interrupted).catch(rethrowAsReuseError);
  env.out.write(`${dryRunLines(plan, run).join("\n")}\n`);
}
