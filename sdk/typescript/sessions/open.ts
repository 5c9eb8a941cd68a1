import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { StatusError } from "#kube/transport.ts";
import { type CreateOptions, metadataOf } from "#sdk/cluster/create-options.ts";
import type { ClientContext } from "#sdk/context.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import { envOf, type ResourceOptions, resourcesOf, type Variables } from "#sdk/runs/settings.ts";
import { formatDuration } from "#util/duration.ts";
import { apiServerSessions } from "./api-server-route.ts";
import {
  checkOpeningOptions,
  finishOpening,
  type NewSession,
  type OpeningOptions,
  openingOptionNames,
  type SessionStatus,
} from "./opening.ts";
import { type ClientSession, connectSession, type Session, type SessionRoute } from "./session.ts";

/** Options for opening a session. */
export interface OpenSessionOptions extends CreateOptions, OpeningOptions, ResourceOptions {
  /** The name of the Runtime on which the session runs. */
  readonly runtime: string;
  /** Environment variables for all commands in the session. */
  readonly env?: Readonly<Record<string, string>> | Variables | undefined;
  /** How many commands can run at the same time. Additional commands are queued. Default: 1. */
  readonly parallelism?: number | undefined;
  /** Ends the session after this many seconds without an operation. Default: no limit. */
  readonly idleTimeoutSeconds?: number | undefined;
  /** Ends the session after this many seconds without a connected client. Default: no limit. */
  readonly leaseTimeoutSeconds?: number | undefined;
  /**
   * Ends the session after this many seconds, even if it is in use. You can change the timeout later. Default: no
   * limit.
   */
  readonly timeoutSeconds?: number | undefined;
  /** Set this to `Pod` to run the session on an isolated Pod, which is deleted when the session ends. */
  readonly isolation?: "Pod" | undefined;
  /** The name of a snapshot whose files the session starts with. */
  readonly snapshot?: string | undefined;
  /** Pauses the session when its Pod drains, instead of losing it. The Runtime needs an artifact store. */
  readonly pauseOnDrain?: boolean | undefined;
  /** Additional fields for the spec of the session's Run. */
  readonly spec?: Partial<RunSpec> | undefined;
}

export const openSessionOptionNames: readonly (keyof OpenSessionOptions)[] = [
  "runtime",
  "name",
  "labels",
  "annotations",
  "env",
  "parallelism",
  "idleTimeoutSeconds",
  "leaseTimeoutSeconds",
  "timeoutSeconds",
  "isolation",
  "snapshot",
  "pauseOnDrain",
  "requests",
  "limits",
  "spec",
  ...openingOptionNames,
];

/** Builds the Run for a session. */
export function sessionRun(options: OpenSessionOptions): Unnamed<Run> {
  const { runtime, env, spec, parallelism, idleTimeoutSeconds, leaseTimeoutSeconds } = options;
  const timeoutMs = millisecondsOf(options, "timeout");
  const session = {
    ...(parallelism !== undefined && { parallelism }),
    ...(idleTimeoutSeconds !== undefined && { idleTimeoutSeconds }),
    ...(leaseTimeoutSeconds !== undefined && { leaseTimeoutSeconds }),
    ...(options.snapshot !== undefined && { snapshot: options.snapshot }),
    ...(options.pauseOnDrain !== undefined && { pauseOnDrain: options.pauseOnDrain }),
  };
  return {
    metadata: metadataOf("session-", options),
    spec: {
      ...spec,
      runtime,
      ...(options.isolation && { isolation: options.isolation }),
      mode: { session: { ...spec?.mode?.session, ...session } },
      ...(env && { env: [...(spec?.env ?? []), ...envOf(env)] }),
      ...resourcesOf(options, spec?.resources),
      ...(timeoutMs !== undefined && { timeout: formatDuration(timeoutMs) }),
    },
  };
}

/** Creates a session, waits until it is Ready, and connects to it. If that fails, the session is cancelled. */
export async function openOnRoute<S extends ClientSession>(
  options: OpenSessionOptions,
  route: SessionRoute<S>,
): Promise<S> {
  checkOpeningOptions(options);
  const name = await route.create(sessionRun(options), options.signal).catch((error: unknown) => {
    if (!(error instanceof StatusError) || error.reason !== "AlreadyExists" || options.name === undefined) throw error;

    const advice = `join that session, choose another name, or run \`krt delete ${options.name}\` if the session has ended`;
    throw new StatusError({ ...error.status, message: `${error.message}; ${advice}` });
  });
  const created: NewSession<S> = {
    name,
    connect: (signal, onStatus) => connectSession(name, whileOpening(route, signal, onStatus), signal),
    cancel: (message) => route.cancel(name, message),
  };
  return finishOpening(created, options, route.context.clock);
}

/**
 * Returns a route whose first connection waits until the session is ready. The server holds a request briefly while the
 * session opens, so the route watches the session only if that request fails.
 */
function whileOpening<S extends ClientSession>(
  route: SessionRoute<S>,
  stop: AbortSignal,
  onStatus: (status: SessionStatus) => void,
): SessionRoute<S> {
  let isReady = false;
  return {
    ...route,
    async openSocket(name, protocol, signal) {
      if (isReady) return route.openSocket(name, protocol, signal);

      const socket = await route.openSocket(name, protocol, signal).catch(() => undefined);
      if (socket === undefined) await route.whenReady(name, stop, onStatus);

      isReady = true;
      return socket ?? route.openSocket(name, protocol, signal);
    },
  };
}

/** Opens a session through the API server. */
export const openSession = (options: OpenSessionOptions, context: ClientContext): Promise<Session> =>
  openOnRoute(options, apiServerSessions(context));
