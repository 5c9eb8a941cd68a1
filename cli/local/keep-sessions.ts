/**
 * A session does not survive a restart of its Pod. To keep its files, it is paused before the local cluster stops, and
 * resumed when the cluster has started again.
 */
import type { Run } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { pauseSession, resumeRun } from "#sdk/sessions/pausing.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { awaitSaves } from "./await-saves.ts";

const responseTimeoutMs = 10_000;
const saveTimeoutMs = 300_000;

/** How long a new cluster waits for its sessions. A session that takes longer continues to resume in the background. */
const resumeTimeoutMs = 30_000;

const unfinished = ["Succeeded", "Failed", "Timeout", "Cancelled"].map((phase) => `status.phase!=${phase}`).join(",");

/** The files of a session in a workspace stay in that workspace. */
const hasOwnFiles = ({ spec }: Run): boolean =>
  spec.mode?.session !== undefined && spec.workspace === undefined && spec.termination === undefined;

const contextOf = ({ metadata }: Run, client: Client, { clock, random }: Environment) => ({
  client,
  namespace: metadata.namespace ?? "",
  clock,
  random,
});

const setMark = ({ metadata }: Run, client: Client, value: "true" | null) =>
  ignoreNotFound(
    client.of(runs).patch(metadata, { metadata: { annotations: { [annotations.resumeOnStart]: value } } }),
  );

/** Runs `work` with a signal that is aborted after a time, or by an interrupt. */
async function withinTime<T>(
  ms: number,
  { clock, interrupted }: Environment,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const cancel = clock.after(ms, () => timeout.abort(new Error(`there was no result within ${ms / 1000}s`)));
  try {
    return await work(AbortSignal.any([timeout.signal, interrupted]));
  } finally {
    cancel();
  }
}

/**
 * Saves the files that stopping the cluster would lose.
 *
 * @param howToForce completes the sentence "To discard the files of all open sessions, ..."
 * @throws CliError if the cluster must keep running, after the other sessions have been resumed
 */
export async function keepFiles(client: Client, env: Environment, howToForce: string): Promise<void> {
  const failures = await trySaving(client, env).catch((error: unknown) => [errorMessage(error)]);
  env.interrupted.throwIfAborted();
  if (failures.length === 0) return;

  throw new CliError("the cluster is still running, because its files could not be saved:", {
    details: failures,
    advice: `Fix the problem or close the sessions, and run \`${env.invokedAs} local down\`. To discard the files of all open sessions, ${howToForce}.`,
    exitCode: exitCodes.failed,
  });
}

async function trySaving(client: Client, env: Environment): Promise<string[]> {
  const sessions = await withinTime(responseTimeoutMs, env, (signal) => openSessions(client, signal));
  if (sessions.length > 0) env.err.write("Saving the files of open sessions\n");

  const failures = await withinTime(saveTimeoutMs, env, (signal) => saveFiles(sessions, client, env, signal));
  if (failures.length > 0 && !env.interrupted.aborted) await resumeSessions(client, env);
  return failures;
}

async function openSessions(client: Client, signal: AbortSignal): Promise<Run[]> {
  const { items } = await client.of(runs).list({ fieldSelector: "status.phase=Ready", signal });
  return items.filter(hasOwnFiles);
}

/** Pauses the sessions, and waits for other saves. Returns one line for each session or workspace that is not saved. */
async function saveFiles(
  sessions: readonly Run[],
  client: Client,
  env: Environment,
  signal: AbortSignal,
): Promise<string[]> {
  async function save(run: Run): Promise<void> {
    const { name, namespace } = run.metadata;
    const runtime = await ignoreNotFound(client.of(runtimes).get({ name: run.spec.runtime, namespace }, signal));
    if (runtime?.spec.artifactStore === undefined) throw new Error(`Runtime ${run.spec.runtime} has no artifact store`);

    // A session that its user is already pausing stays paused.
    if (!run.spec.paused) await setMark(run, client, "true");

    await pauseSession(name, contextOf(run, client, env), signal);
  }

  const failures = sessions.map((run) =>
    save(run).then(
      () => [],
      (error: unknown) =>
        error instanceof SessionEndedError ? [] : [`session ${run.metadata.name}: ${errorMessage(error)}`],
    ),
  );
  return (await Promise.all([...failures, awaitSaves(client, env, signal)])).flat();
}

/** Resumes the sessions that {@link saveFiles} has paused. A session that cannot be resumed keeps its saved files. */
export async function resumeSessions(client: Client, env: Environment): Promise<void> {
  async function resume(run: Run, signal: AbortSignal): Promise<void> {
    const { name } = run.metadata;
    try {
      await resumeRun(name, contextOf(run, client, env), signal);
    } catch (error) {
      if (env.interrupted.aborted) return;

      env.err.write(`Warning: session ${name} is not open yet: ${errorMessage(error)}\n`);
    }

    await setMark(run, client, null);
  }

  const { items } = await client.of(runs).list({ fieldSelector: unfinished });
  const marked = items.filter(({ metadata }) => metadata.annotations?.[annotations.resumeOnStart] !== undefined);
  await withinTime(resumeTimeoutMs, env, (signal) => Promise.all(marked.map((run) => resume(run, signal))));
}
