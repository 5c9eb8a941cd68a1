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
import { awaitSaves } from "./await-saves.ts";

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

/** Runs `work` with a signal that is aborted after a time, or together with `outer`. */
export async function withinTime<T>(
  ms: number,
  { clock }: Environment,
  outer: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const cancel = clock.after(ms, () => timeout.abort(new Error(`there was no result within ${ms / 1000}s`)));
  try {
    return await work(AbortSignal.any([timeout.signal, ...(outer ? [outer] : [])]));
  } finally {
    cancel();
  }
}

export async function openSessions(client: Client, signal: AbortSignal): Promise<Run[]> {
  const { items } = await client.of(runs).list({ fieldSelector: "status.phase=Ready", signal });
  return items.filter(hasOwnFiles);
}

/** Pauses the sessions, and waits for other saves. Returns one line for each session or workspace that is not saved. */
export async function saveFiles(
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
  await withinTime(resumeTimeoutMs, env, env.interrupted, (signal) =>
    Promise.all(marked.map((run) => resume(run, signal))),
  );
}
