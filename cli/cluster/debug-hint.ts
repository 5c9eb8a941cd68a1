import { callerOf } from "#api/artifacts/expiry.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isGithubRun } from "#api/workflows/reuse-command.ts";
import { printable } from "#sdk/text.ts";
import { failuresOf } from "#sdk/workflows/failures.ts";
import { noneUsed } from "#sdk/workflows/used-runs.ts";
import { shellArgument } from "#util/shell-quote.ts";
import type { ClusterContext } from "./context.ts";
import { findWorkspace } from "./job-workspace.ts";
import { clusterWords } from "./options.ts";

/** Each candidate costs a request, and a matrix can have thousands of failed instances. */
const maxCandidates = 8;

/** Offers a shell in the first job whose program has failed, and that still has its files. Also offers a Retry. */
export async function debugHint(run: WorkflowRun, cluster: ClusterContext): Promise<string[]> {
  const { phase, jobs = {} } = run.status ?? {};
  const id = phase === "Failed" ? await firstJobWithFiles(run, cluster) : undefined;
  if (id === undefined) return [];

  const { env, flags = {}, namespace } = cluster;
  const failed = Object.values(jobs).filter((each) => each.phase === "Failed" && each.instances === undefined);
  const command = (verb: string, options: readonly string[]): string => {
    const words = [run.metadata.name, ...options, ...clusterWords(flags, namespace)];
    return `\`${env.invokedAs} workflow ${verb} ${words.map(shellArgument).join(" ")}\``;
  };

  const lines = [`To debug job ${id} in a shell, use ${command("exec", failed.length > 1 ? ["--job", id] : [])}.`];
  // A child run cannot be retried, and the last steps of a GitHub job usually prevent it from continuing.
  const hasMovedJob = failed.some(({ formerId }) => formerId !== undefined);
  if (callerOf(run) === undefined && !isGithubRun(run) && !hasMovedJob)
    lines.push(`To continue with the same code, use ${command("retry", ["--from-failed-step"])}.`);
  return lines.map((line) => printable(line));
}

async function firstJobWithFiles(run: WorkflowRun, cluster: ClusterContext): Promise<string | undefined> {
  const candidates = failuresOf(run, noneUsed)
    .filter(({ log }) => log !== undefined)
    .map(({ jobs: [id = ""] }) => id);

  for (const id of candidates.slice(0, maxCandidates)) {
    const job = run.status?.jobs?.[id];
    if (job?.phase !== "Failed") continue;

    const workspace = await findWorkspace(run, id, job, cluster).catch(() => undefined);
    if (workspace !== undefined) return id;
  }

  return undefined;
}
