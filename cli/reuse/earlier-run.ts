/** Finds the run that `--reuse` names, and makes a new run continue it. */
import { lookupName } from "#api/archive/api.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEndedWithoutSuccess } from "#api/workflows/continuation.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import { printable } from "#sdk/text.ts";
import { continuing, readEarlierRun } from "#sdk/workflows/reuse.ts";
import { errorMessage } from "#util/error-message.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { isLatestAlias, listRecentRuns } from "../cluster/latest-run.ts";
import { bareName } from "../cluster/object-name.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { member } from "../manifests/members.ts";
import type { ReuseFlags } from "./flags.ts";

/** What is known about the new run before the earlier run is read. */
interface NewRun {
  readonly workflow: string | undefined;
  readonly isTrial: boolean;
}

/** Returns the Workflow in `WORKFLOW@latest`. */
export const workflowOfAlias = (text: string): string | undefined =>
  /^([a-z0-9.-]+)@latest$/.exec(bareName(workflowRuns, text))?.[1];

/** Reads a run by its name, its UID in the archive, or an alias. */
export async function findEarlierRun(text: string, next: NewRun, cluster: ClusterContext): Promise<WorkflowRun> {
  const name = bareName(workflowRuns, text);
  return (isLatestAlias(name) ? readLatestRun : readNamedRun)(name, next, cluster);
}

async function readLatestRun(name: string, next: NewRun, cluster: ClusterContext): Promise<WorkflowRun> {
  const { env } = cluster;
  const workflow = workflowOfAlias(name) ?? next.workflow;
  const recent = await listRecentRuns(workflow, cluster);
  // An author continues the draft, even if a schedule has started the deployed Workflow since.
  const latest =
    recent.findLast(({ run }) => isTrial(run) === next.isTrial) ?? (next.isTrial ? recent.at(-1) : undefined);
  if (latest === undefined) throw nothingToReuse(workflow, recent.length > 0, cluster);

  const newer = next.isTrial ? recent.slice(recent.indexOf(latest) + 1) : [];
  const failed = newer.findLast(({ run }) => hasEndedWithoutSuccess(run));
  if (failed !== undefined) throw unclearChoice(name, latest.run, failed.run);

  let run = await readEarlierRun(latest.run.metadata, cluster);
  env.err.write(`krt: ${name} is WorkflowRun ${run.metadata.name}${isTrial(run) ? ", which is a trial" : ""}\n`);
  const newest = newer.at(-1);
  if (newest !== undefined)
    env.err.write(`krt: to reuse the newer run that is not a trial, use --reuse ${newest.run.metadata.name}\n`);

  const visited = new Set<string>();
  while (run.spec.reuse !== undefined && hasAdoptedNothing(run) && !visited.has(run.metadata.uid)) {
    visited.add(run.metadata.uid);
    const { reuse } = run.spec;
    env.err.write(`krt: ${run.metadata.name} ended before it adopted any results, so ${reuse.name} is reused\n`);
    run = await readEarlierRun(reuse, cluster);
  }

  return run;
}

async function readNamedRun(name: string, next: NewRun, { client, namespace }: ClusterContext): Promise<WorkflowRun> {
  try {
    return await client.of(workflowRuns).get({ name, namespace });
  } catch (cause) {
    if (!isNotFound(cause)) throw cause;

    // The Workflow of a draft is only in the files.
    const isWorkflow =
      name === next.workflow ||
      (await client
        .of(workflows)
        .get({ name, namespace })
        .then(
          () => true,
          () => false,
        ));
    if (!isWorkflow) throw cause;
    throw new CliError(`--reuse: "${name}" is a Workflow, not a WorkflowRun`, {
      advice: `To reuse its latest run, use --reuse ${name}@latest.`,
      exitCode: exitCodes.rejected,
      cause,
    });
  }
}

const hasAdoptedNothing = ({ status }: WorkflowRun): boolean => hasEnded(status?.phase) && !status?.reuse?.confirmed;

function unclearChoice(alias: string, trial: WorkflowRun, regular: WorkflowRun): CliError {
  const describe = ({ metadata, status }: WorkflowRun) => `${metadata.name} (${status?.phase})`;
  return new CliError(`--reuse: ${alias} could be the trial ${describe(trial)} or the newer run ${describe(regular)}`, {
    advice: `Use --reuse ${lookupName(regular)} or --reuse ${lookupName(trial)}.`,
    exitCode: exitCodes.rejected,
  });
}

function nothingToReuse(workflow: string | undefined, hasTrials: boolean, { namespace }: ClusterContext): CliError {
  const runs = workflow === undefined ? "WorkflowRuns" : `runs of Workflow "${workflow}"`;
  return new CliError(`found no ${runs} to reuse in namespace ${namespace}${hasTrials ? ", except trials" : ""}`, {
    advice: hasTrials
      ? "Only a trial can reuse a trial. Add --trial, or start a run without --reuse."
      : "Start the first run without --reuse.",
    exitCode: exitCodes.rejected,
  });
}

/**
 * Returns the spec with `reuse`, and with the time and the inputs of the earlier run.
 *
 * @param workflow the spec of the Workflow that the new run executes
 * @throws CliError if the run cannot be reused
 */
export async function withReuse(
  spec: WorkflowRunSpec,
  earlier: WorkflowRun,
  workflow: unknown,
  { rerun, keep }: ReuseFlags,
  { client }: ClusterContext,
): Promise<WorkflowRunSpec> {
  if (member(workflow, "github") !== undefined) {
    throw new CliError("--reuse does not apply to GitHub workflows", {
      advice: "Retry the run, or start a new run without --reuse.",
    });
  }

  const reuse = {
    name: earlier.metadata.name,
    ...(rerun && { rerun: [...new Set(rerun)] }),
    ...(keep && { keep: [...new Set(keep)] }),
  };
  try {
    return await continuing({ ...spec, reuse }, earlier, workflow, client);
  } catch (error) {
    const needsTrial = isTrial(earlier) && !isTrial({ spec });
    return rethrowAsReuseError(error, needsTrial ? "Pass your files with -f, or add --trial." : undefined);
  }
}

export function rethrowAsReuseError(cause: unknown, advice?: string): never {
  if (!isConflict(cause)) throw cause;

  const options = { cause, exitCode: exitCodes.rejected, ...(advice && { advice }) };
  throw new CliError(`cannot reuse results: ${printable(errorMessage(cause))}`, options);
}
