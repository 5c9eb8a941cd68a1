/** Adds hints and warnings to the log of a task that has exited. */
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import { hintPrefix, machineWarningPrefix } from "#api/logs/advice.ts";
import type { ExecutionExit } from "#runtime/executor-client.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import { missingGitDataAdvice } from "#runtime/source/missing-git-data.ts";
import { parseTime } from "#util/time.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { deniedTmpAdvice, deniesTmp } from "../attempts/denied-tmp.ts";
import { missingName } from "./missing-name.ts";

const maxNamedPackages = 5;

export async function adviseOnExit(
  context: AttemptEffectDeps,
  attempt: Attempt,
  { exitCode }: ExecutionExit,
  log: RunLog,
): Promise<void> {
  const warning = await machineWarning(context, attempt);
  if (warning !== undefined) await log.system(warning);

  // A script that ignores a denied write to /tmp can exit with 0.
  const hint =
    tmpHint(context, attempt, log) ??
    (exitCode === 0 ? undefined : (missingHint(attempt, log) ?? (await gitHint(context, attempt, log))));
  if (hint !== undefined) await log.system(hintPrefix + hint);
}

function tmpHint({ deps }: AttemptEffectDeps, { run }: Attempt, log: RunLog): string | undefined {
  return deniesTmp(deps, run) ? deniedTmpAdvice(log.recentOutput()) : undefined;
}

function missingHint({ missingCommandAdvice }: Attempt, log: RunLog): string | undefined {
  const stderr = log.stderrTail();
  const name = missingCommandAdvice && missingName(stderr);
  return name && missingCommandAdvice?.(name, stderr.includes("No module named"));
}

async function gitHint(
  { deps }: AttemptEffectDeps,
  { run, layout }: Attempt,
  log: RunLog,
): Promise<string | undefined> {
  const advice = initialInputOf(run.spec) && missingGitDataAdvice(log.recentOutput());
  if (advice === undefined) return undefined;

  // The advice is wrong if an earlier step has created a repository.
  const repository = await deps.files.stat(`${layout.workingDirectory}/.git`).catch(() => undefined);
  return repository === undefined ? advice : undefined;
}

async function machineWarning({ deps }: AttemptEffectDeps, { run }: Attempt): Promise<string | undefined> {
  const startedAt = parseTime(run.status?.startTime);
  if (run.spec.install !== undefined || startedAt === undefined) return undefined;

  const change = await deps.machinePython?.installedSince(startedAt);
  if (change === undefined) return undefined;

  const { directory, packages } = change;
  const others = packages.length > maxNamedPackages ? ` and ${packages.length - maxNamedPackages} more` : "";
  const names = packages.slice(0, maxNamedPackages).join(", ") + others;
  return `${machineWarningPrefix} got ${names} while this program ran. A local cluster has no images, so the packages stay in ${directory}. To give each job a private environment, set \`install: {language: python}\` under \`source\`.`;
}
