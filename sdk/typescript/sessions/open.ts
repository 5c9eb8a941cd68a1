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

export interface OpenSessionOptions extends CreateOptions, OpeningOptions {
  readonly runtime: string;
  /** Variables of all its commands. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Commands that run at a time; default 1, the others wait for their turn. */
  readonly parallelism?: number | undefined;
  /** It ends when nothing was asked of it for so long, in seconds. Default: never. */
  readonly idleTimeoutSeconds?: number | undefined;
  /** It ends when nobody was connected for so long, in seconds. Default: never. */
  readonly leaseTimeoutSeconds?: number | undefined;
  /** Longest time of the whole session in milliseconds. */
  readonly timeoutMs?: number | undefined;
  /** `Pod`: on a fresh Pod of its own, which is thrown away after it. */
  readonly isolation?: "Pod" | undefined;
  /** Anything else that a Run may say. */
  readonly spec?: Partial<RunSpec> | undefined;
}

/** The Run of a session. */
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

/** Creates a session, waits until it is Ready and connects. Where that fails, nothing is left of it. */
export async function openSession(options: OpenSessionOptions, place: ClientContext): Promise<Session> {
  checkOpeningOptions(options);
  const { name } = (await createRun(sessionRun(options), place)).metadata;
  const created: NewSession<Session> = {
    name,
    async connect(signal, onStatus) {
      await whenReady(name, place, signal, onStatus);
      return joinSession(createHandle(executedRun, name, place), place, signal);
    },
    cancel: (message) => cancelRun(name, message, place),
  };
  return finishOpening(created, options, place.clock);
}
