/** Pauses and resumes sessions by changing `spec.paused` of their Runs. */
import type { Run } from "#api/kinds/run.ts";
import { hasPauseRequestFailed, shouldPause } from "#api/pausing.ts";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import { requireRuntime } from "#sdk/runs/runs.ts";
import { OperationFailedError, SessionEndedError } from "./errors.ts";
import { describeStatus, getSessionRun, requireOpen } from "./info.ts";
import type { SessionStatus } from "./opening.ts";

const setPaused = (name: string, paused: boolean, { client, namespace }: ClientContext): Promise<Run> =>
  client.of(runs).patch({ name, namespace }, { spec: { paused } });

/** Sends a request, and returns the Run when the request has succeeded or failed. */
async function request(
  before: Run,
  paused: boolean,
  context: ClientContext,
  signal?: AbortSignal,
  onStatus?: (status: SessionStatus) => void,
): Promise<Run> {
  const { name } = before.metadata;
  requireOpen(before);
  // A request that has failed is tried again only after the spec has changed.
  if (hasPauseRequestFailed(before)) await setPaused(name, !paused, context);
  const { generation = 0 } = (await setPaused(name, paused, context)).metadata;
  const until = (run: Run) =>
    (run.metadata.generation ?? 0) >= generation &&
    (run.status?.phase === (paused ? "Paused" : "Ready") ||
      isTerminal(run.status?.phase) ||
      hasPauseRequestFailed(run) ||
      (run.spec.paused === true) !== paused);
  const onChange = ({ status }: Run) => status?.phase === "Pending" && onStatus?.(status);
  const options = { until, onChange, ...(signal && { signal }) };
  const run = await watchObject(runs, { name, namespace: context.namespace }, options, context);
  if (run === undefined) throw signal?.reason;
  requireOpen(run);
  return run;
}

/**
 * Pauses a session, and waits until its files are saved and its slot is free.
 *
 * @throws OperationFailedError if the session stays open; SessionEndedError
 */
export async function pauseSession(name: string, context: ClientContext, signal?: AbortSignal): Promise<void> {
  const run = await request(await getSessionRun(name, context), true, context, signal);
  if (run.status?.phase === "Paused") return;
  if (!run.spec.paused) throw new OperationFailedError("Conflict", `another client has resumed session ${name}`);
  // Otherwise, any later change to the spec would pause the session unexpectedly.
  await setPaused(name, false, context);
  throw new OperationFailedError("FileFailed", `session ${name} is still open: ${run.status?.message}`);
}

/**
 * Resumes a session if it is paused, and waits until it is Ready.
 *
 * @throws SessionEndedError if the session has ended or stays paused
 */
export async function resumeRun(
  name: string,
  context: ClientContext,
  signal?: AbortSignal,
  onStatus?: (status: SessionStatus) => void,
): Promise<void> {
  let run = await getSessionRun(name, context);
  await requireRuntime(run.spec.runtime, context);
  // A pause that has begun cannot be stopped, although the Run is still Ready.
  if (run.status?.phase === "Ready" && shouldPause(run)) run = await request(run, true, context, signal);
  const { status } = await request(run, false, context, signal, onStatus);
  if (status?.phase !== "Ready") throw new SessionEndedError(describeStatus(name, status));
}
