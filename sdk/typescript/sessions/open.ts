import { formatDuration } from "#api/duration.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { type CreateOptions, metadataOf } from "#sdk/cluster/create-options.ts";
import { createHandle } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import { executedRun } from "#sdk/runs/handle.ts";
import { cancelRun, createRun } from "#sdk/runs/runs.ts";
import { checkOpeningOptions, finishOpening, type NewSession, type OpeningOptions } from "./opening.ts";
import { joinSession, type Session, whenReady } from "./session.ts";

/** Options for opening a session. */
export interface OpenSessionOptions extends CreateOptions, OpeningOptions {
  /** The name of the Runtime on which the session runs. */
  readonly runtime: string;
  /** Environment variables for all commands in the session. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** How many commands can run at the same time. Additional commands are queued. Default: 1. */
  readonly parallelism?: number | undefined;
  /** Ends the session after this many seconds without an operation. Default: no limit. */
  readonly idleTimeoutSeconds?: number | undefined;
  /** Ends the session after this many seconds without a connected client. Default: no limit. */
  readonly leaseTimeoutSeconds?: number | undefined;
  /** The maximum lifetime of the session, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** Set this to `Pod` to run the session on a dedicated Pod, which is deleted when the session ends. */
  readonly isolation?: "Pod" | undefined;
  /** Additional fields for the spec of the session's Run. */
  readonly spec?: Partial<RunSpec> | undefined;
}

/** Builds the Run for a session. */
export function sessionRun(options: OpenSessionOptions): Unnamed<Run> {
  const { runtime, env, timeoutMs, spec, parallelism, idleTimeoutSeconds, leaseTimeoutSeconds } = options;
  const session = {
    ...(parallelism !== undefined && { parallelism }),
    ...(idleTimeoutSeconds !== undefined && { idleTimeoutSeconds }),
    ...(leaseTimeoutSeconds !== undefined && { leaseTimeoutSeconds }),
  };
  return {
    metadata: metadataOf("session-", options),
    spec: {
      ...spec,
      runtime,
      ...(options.isolation && { isolation: options.isolation }),
      mode: { session: { ...spec?.mode?.session, ...session } },
      ...(env && { env: [...(spec?.env ?? []), ...Object.entries(env).map(([name, value]) => ({ name, value }))] }),
      ...(timeoutMs !== undefined && { timeout: formatDuration(timeoutMs) }),
    },
  };
}

/** Creates a session, waits until it is Ready, and connects to it. If that fails, the session is cancelled. */
export async function openSession(options: OpenSessionOptions, context: ClientContext): Promise<Session> {
  checkOpeningOptions(options);
  const { name } = (await createRun(sessionRun(options), context)).metadata;
  const created: NewSession<Session> = {
    name,
    async connect(signal, onStatus) {
      await whenReady(name, context, signal, onStatus);
      return joinSession(createHandle(executedRun, name, context), context, signal);
    },
    cancel: (message) => cancelRun(name, message, context),
  };
  return finishOpening(created, options, context.clock);
}
