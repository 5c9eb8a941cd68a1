/**
 * `krt workflow exec` creates an ordinary Run in a job's workspace, so admission checks the user's `use` permission.
 */
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels, workflowSecrets } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { whyNotReusable } from "#machines/workflow-action/partial-jobs.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { formatDuration } from "#util/duration.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { childWorkspaceName, workspaceFacts } from "#workflows/children/workspace.ts";
import { listOf } from "#workflows/compile/field-error.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { followRun } from "./follow-run.ts";
import { resolveRunName } from "./latest-run.ts";

/** Returns the exit code of the command. */
export async function execInJob(
  runName: string,
  args: string[],
  { job, timeout }: { readonly job?: string; readonly timeout?: number },
  cluster: ClusterContext,
): ReturnType<typeof followRun> {
  const { client, namespace } = cluster;
  const owner = await client.of(workflowRuns).get({ name: await resolveRunName(runName, cluster), namespace });
  const [id, { phase, steps, workflowRunName, attempt = 1, collision = 0, opened }] = selectJob(
    owner,
    job?.split("/")[0],
  );
  const unavailable = (reason: string | undefined, advice: string) =>
    new CliError(`cannot run a command in job "${id}", because ${reason}`, { advice, exitCode: exitCodes.rejected });
  if (workflowRunName !== undefined)
    throw unavailable("it calls a Workflow", `Use the name of its child run, ${workflowRunName}.`);
  if (!hasEnded(phase)) throw unavailable("it has not finished", "Wait for the job, or stop the run.");
  if (steps === undefined) throw unavailable("it has run no steps", "Select another job with --job.");

  const name = childWorkspaceName({ owner, job: { id }, jobAttempt: attempt, collision, opened });
  const found = await ignoreNotFound(client.of(persistentWorkspaces).get({ name, namespace }));
  const reason = whyNotReusable(found && isChildOf(found, owner) ? workspaceFacts(found) : undefined);
  if (found === undefined || reason !== undefined)
    throw unavailable(
      reason,
      "By default, a job's files are kept for up to an hour, unless the job is isolated, ended at a gate after releasing its Pod, or lost its Pod. They are deleted earlier if other work needs the disk space. To keep files longer, store them as artifacts.",
    );
  const stepSpec = await specOfSteps(steps, cluster);
  const maskedKeys = stepSpec?.mode?.task?.shared?.maskedKeys;
  const project = stepSpec && initialInputOf(stepSpec);
  const spec = {
    runtime: found.spec.runtime,
    workspace: { name },
    mode: { task: { args, shared: { maskedSecret: workflowSecrets, ...(maskedKeys && { maskedKeys }) } } },
    ...(project && stepSpec.install && { install: stepSpec.install, artifactInputs: [project] }),
    ...(timeout !== undefined && { timeout: formatDuration(timeout) }),
  };
  const metadata = {
    generateName: "exec-",
    labels: { [labels.exec]: owner.metadata.uid },
    annotations: { [annotations.execJob]: id },
  };
  return followRun(await createRun({ metadata, spec }, cluster), cluster);
}

/**
 * The command gets the masks of the job's steps, and the packages of its scripts. Built-in actions have no packages.
 */
async function specOfSteps(steps: readonly StepStatus[], { client, namespace }: ClusterContext) {
  let spec: RunSpec | undefined;
  for (const { runName: name } of steps.flatMap((step) => step.steps ?? [step])) {
    const run = name === undefined ? undefined : await ignoreNotFound(client.of(runs).get({ name, namespace }));
    if (run === undefined) continue;
    // Repeating a failed installation would prevent the command from running at all.
    const { install: _install, ...withoutInstall } = run.spec;
    spec = run.status?.reason === "InstallFailed" ? withoutInstall : run.spec;
    if (spec.install !== undefined || initialInputOf(spec) === undefined) break;
  }
  return spec;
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
