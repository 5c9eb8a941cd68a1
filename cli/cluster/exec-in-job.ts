/**
 * `krt workflow exec` creates an ordinary Run in a job's workspace, so admission checks the user's `use` permission.
 */
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { pendingSave } from "#api/workspaces/save.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { waitForSave } from "#sdk/runs/workspaces.ts";
import { printable } from "#sdk/text.ts";
import { formatDuration } from "#util/duration.ts";
import { listOf } from "#workflows/compile/field-error.ts";
import { CliError } from "../errors.ts";
import type { ExitCode } from "../exit-codes.ts";
import { type InteractiveFlags, interactionOf, runInteractively } from "../sessions/workspace-shell.ts";
import type { ClusterContext } from "./context.ts";
import { readStepSettings } from "./exec-step.ts";
import { followRun } from "./follow-run.ts";
import { findWorkspace } from "./job-workspace.ts";
import { resolveRunName } from "./latest-run.ts";

export interface ExecFlags extends InteractiveFlags {
  readonly job?: string;
  readonly directory?: string;
}

/** Returns the exit code of the command. */
export async function execInJob(
  runName: string,
  args: string[],
  flags: ExecFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { client, namespace, env } = cluster;
  const interaction = interactionOf(args, flags, env);
  const owner = await client.of(workflowRuns).get({ name: await resolveRunName(runName, cluster), namespace });
  const [id, job] = selectJob(owner, flags.job?.split("/")[0]);
  let workspace = await findWorkspace(owner, id, job, cluster);
  if (pendingSave(workspace.status) !== undefined) {
    // If the save fails, a Run would wait forever for the lost files.
    env.err.write("krt: waiting until the job's files are saved, because its Pod is being removed\n");
    await waitForSave(workspace, cluster);
    workspace = await findWorkspace(owner, id, job, cluster);
  }

  const settings = await readStepSettings({ owner, job, workspace, directory: flags.directory }, cluster);
  const { step, spec, shared, workingDir, script, warnings } = settings;
  const metadata = {
    generateName: "exec-",
    labels: { [labels.exec]: owner.metadata.uid },
    annotations: { [annotations.execJob]: id },
  };
  const program = { shared, ...(workingDir !== undefined && { workingDir }) };
  for (const warning of warnings) env.err.write(`krt: warning: ${printable(warning)}\n`);

  if (interaction !== undefined) {
    const subject = step === undefined ? `job "${id}"` : `step "${step}" of job "${id}"`;
    const run = { metadata, spec: { ...spec, mode: { session: program } } };
    return runInteractively({ run, workspace, subject, script, args, interaction }, flags, cluster);
  }

  const task = {
    ...spec,
    ...(script !== undefined && { source: { inline: script } }),
    mode: { task: { ...program, args } },
    ...(flags.timeout !== undefined && { timeout: formatDuration(flags.timeout) }),
  };
  return followRun(await createRun({ metadata, spec: task }, cluster), cluster);
}

function selectJob({ metadata, status }: WorkflowRun, wanted: string | undefined): [string, JobStatus] {
  const jobs = Object.entries(status?.jobs ?? {}).filter(([, { instances }]) => instances === undefined);
  const matching = jobs.filter(
    ([id, { phase }]) => id === wanted || (phase === "Failed" && (wanted === undefined || id.startsWith(`${wanted}.`))),
  );
  if (matching[0] !== undefined && matching.length === 1) return matching[0];

  const problem =
    matching.length > 0 ? "several failed jobs" : `no failed job${wanted === undefined ? "" : ` "${wanted}"`}`;
  const ids = (matching.length > 0 ? matching : jobs.filter(([, { phase }]) => hasEnded(phase))).map(([id]) => id);
  throw new CliError(`WorkflowRun ${metadata.name} has ${problem}`, {
    advice: ids.length > 0 ? `Use --job to select one of these jobs: ${listOf(ids)}.` : "No job has finished yet.",
  });
}
