/** Resumes sandboxes and extends their timeouts, for `connect()` and for automatic resume, and waits for moves. */

import { runs } from "#api/resources.ts";
import { deadlineOf, timeoutOf } from "#api/runs/spec.ts";
import { isMoving } from "#api/sessions/moving.ts";
import { isConflict } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { describeStatus, getSessionRun } from "#sdk/sessions/info.ts";
import { type NewSession, waitForSession } from "#sdk/sessions/opening.ts";
import { resumeRun } from "#sdk/sessions/pausing.ts";
import { type Clock, sleep } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import { httpError } from "./errors.ts";
import { defaultTimeoutSeconds, isRunning, type Sandbox } from "./sandbox.ts";

/** The SDKs give up after 60 seconds, and should receive the reason before that. */
const openTimeoutSeconds = 55;
const movePollMs = 250;

/**
 * Returns the state of a sandbox once it is no longer moving to another Pod.
 *
 * @throws StatusError 503, whose message explains what the sandbox is waiting for
 */
export async function afterMove(
  first: Sandbox | undefined,
  find: (id: string) => Promise<Sandbox | undefined>,
  clock: Clock,
  signal: AbortSignal,
): Promise<Sandbox | undefined> {
  const end = clock.monotonic() + openTimeoutSeconds * 1000;
  let sandbox = first;
  while (sandbox !== undefined && isMoving(sandbox.run.status)) {
    const { metadata, status } = sandbox.run;
    if (clock.monotonic() >= end)
      throw httpError(503, `the sandbox is still moving to another Pod: ${describeStatus(metadata.name, status)}`);

    await sleep(clock, movePollMs, signal);
    signal.throwIfAborted();
    sandbox = await find(metadata.name);
  }

  return sandbox;
}

/** @throws StatusError 500, whose message explains why the session did not become ready */
export async function waitUntilReady(
  session: Omit<NewSession<unknown>, "cancel"> & Partial<NewSession<unknown>>,
  { clock }: ClientContext,
  signal: AbortSignal,
): Promise<void> {
  await waitForSession(session, { signal, openTimeoutSeconds, onWaiting: () => {} }, clock).catch((error: unknown) => {
    throw error instanceof SessionEndedError ? httpError(500, error.message) : error;
  });
}

/**
 * Makes a sandbox run for at least this many seconds. It never pauses a sandbox, even if other clients change the Run
 * at the same time.
 */
export function keepRunning(name: string, seconds: number, context: ClientContext, signal: AbortSignal): Promise<void> {
  const end = context.clock.now() + seconds * 1000;
  // With a timeout of zero, a resumed sandbox would stop again immediately.
  const timeout = formatDuration((seconds || defaultTimeoutSeconds) * 1000);
  const connect: NewSession<void>["connect"] = async (stop, onStatus) => {
    for (;;) {
      stop.throwIfAborted();
      const found = await getSessionRun(name, context);
      const run = isRunning({ run: found }) ? found : await resumeRun(name, context, stop, onStatus, timeout);
      const missingMs = Math.ceil(end - (deadlineOf(run) ?? end));
      if (missingMs <= 0) return;

      const metadata = { resourceVersion: run.metadata.resourceVersion };
      // Any change to the spec would retry a pause that has failed.
      const spec = { paused: false, timeout: formatDuration((timeoutOf(run.spec) ?? 0) + missingMs) };
      try {
        await context.client.of(runs).patch(run.metadata, { metadata, spec });
        return;
      } catch (error) {
        if (!isConflict(error)) throw error;
      }
    }
  };

  return waitUntilReady({ name, connect }, context, signal);
}
