import type { Run, RunPhase } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { sessionProtocol } from "#api/sessions/api.ts";
import type { MessageSocket } from "#kube/transport.ts";
import type { Handle } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import { ConnectedSession } from "./connected.ts";
import { SessionConnection } from "./connection.ts";
import { describeStatus } from "./info.ts";
import type { SessionStatus } from "./opening.ts";
import { portMethods, type SessionPorts } from "./ports.ts";
import type { Sandbox } from "./sandbox.ts";
import { type SessionSnapshots, sessionSnapshotMethods } from "./snapshots.ts";
import { type SessionTimeout, sessionTimeout } from "./timeout.ts";

/** A session, as both clients return it. */
export interface ClientSession extends Sandbox, SessionSnapshots, SessionPorts, SessionTimeout {
  /** The name of the session, with which another client can join it. */
  readonly name: string;
}

/** A session that you access through the API server. */
export interface Session extends ClientSession {
  /** A handle for the session's Run. Use it to read the status, wait for the session to end, and download artifacts. */
  readonly run: Handle<Run>;
}

/** The requests for sessions that differ between the API server and the gateway. */
export interface SessionRoute<S extends ClientSession = ClientSession> {
  /** Serves all other requests. */
  readonly context: ClientContext;
  /** Creates a session, and returns its name. */
  create(run: Unnamed<Run>, signal: AbortSignal | undefined): Promise<string>;
  /** Waits until a session accepts connections. @throws SessionEndedError if it never will */
  whenReady(name: string, signal: AbortSignal, onStatus: (status: SessionStatus) => void): Promise<unknown>;
  status(name: string): Promise<SessionStatus>;
  openSocket(name: string, protocol: string, signal: AbortSignal): Promise<MessageSocket>;
  /** Returns the JSON at a path below the session's path. @param suffix begins with a slash, and can have a query */
  get<T>(name: string, suffix: string): Promise<T>;
  drain(name: string): Promise<unknown>;
  cancel(name: string, message: string): Promise<unknown>;
  /** Adds the members that only this route's sessions have, and explains this route's connection errors. */
  complete(name: string, connecting: Promise<ClientSession>): Promise<S>;
}

export const acceptsConnections = ({ phase }: SessionStatus): boolean => phase === "Ready" || phase === "Finalizing";

/** Connects to a session that is Ready. @throws StatusError if the request is rejected, SessionEndedError */
export function connectSession<S extends ClientSession>(
  name: string,
  route: SessionRoute<S>,
  signal?: AbortSignal,
): Promise<S> {
  return route.complete(name, connect(name, route, signal));
}

async function connect(name: string, route: SessionRoute, signal: AbortSignal | undefined): Promise<ClientSession> {
  const { context } = route;
  const { clock, random } = context;
  const connection = new SessionConnection({
    clock,
    random,
    open: (signal) => route.openSocket(name, sessionProtocol, signal),
    async getEndReason() {
      const status = await route.status(name);
      // In every other phase, the session is Ready or is moving to another Pod.
      return status.phase === "Paused" || isTerminal(status.phase as RunPhase | undefined)
        ? describeStatus(name, status)
        : undefined;
    },
  });
  await connection.whenConnected(signal);
  return Object.assign(new ConnectedSession(connection, random, () => route.drain(name)), {
    name,
    ...sessionTimeout(name, context),
    ...sessionSnapshotMethods(name, connection, context),
    ...portMethods({
      open: (protocol, signal) => route.openSocket(name, protocol, signal),
      get: (suffix) => route.get(name, suffix),
      disconnected: connection.disconnected,
      clock,
    }),
  });
}

/** Makes the end of an `await using` block disconnect from a session instead of closing it. */
export function leaveOpen<S extends ClientSession>(session: S): S {
  return Object.assign(session, { [Symbol.asyncDispose]: async () => session.disconnect() });
}
