import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { sessionPath, sessionProtocol } from "#api/session-api.ts";
import { isNotFound } from "#kube/transport.ts";
import { watchObject } from "#kube/watch-object.ts";
import type { Handle } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import { drainRun } from "#sdk/runs/runs.ts";
import { ConnectedSession } from "./connected.ts";
import { SessionConnection } from "./connection.ts";
import { SessionEndedError } from "./errors.ts";
import type { SessionStatus } from "./opening.ts";
import type { Sandbox } from "./sandbox.ts";

/** A session that you access through the API server. */
export interface Session extends Sandbox {
  /** A handle for the session's Run. Use it to read the status, wait for the session to end, and download artifacts. */
  readonly run: Handle<Run>;
}

/** Waits until a session accepts connections. @throws SessionEndedError if it never will */
export async function whenReady(
  name: string,
  context: ClientContext,
  signal?: AbortSignal,
  onStatus?: (status: SessionStatus) => void,
): Promise<Run> {
  const until = ({ spec, status }: Run) => {
    if (spec.mode?.session === undefined) throw new SessionEndedError(`Run "${name}" is not a session`);
    return status?.phase === "Ready" || isTerminal(status?.phase);
  };
  const run = await watchObject(
    runs,
    { name, namespace: context.namespace },
    { until, onChange: ({ status }) => onStatus?.(status ?? {}), ...(signal && { signal }) },
    context,
  );
  if (run === undefined) throw signal?.reason;
  if (run.status?.phase !== "Ready") throw new SessionEndedError(whyEnded(run));
  return run;
}

function whyEnded({ metadata, status }: Run): string {
  const { phase = "Pending", reason, message } = status ?? {};
  return `session ${metadata.name} is ${[phase, reason, message].filter(Boolean).join(": ")}`;
}

/** Connects to a session that is Ready. @throws StatusError if the request is rejected, SessionEndedError */
export async function joinSession(run: Handle<Run>, context: ClientContext, signal?: AbortSignal): Promise<Session> {
  const { clock, random } = context;
  const connection = new SessionConnection({
    clock,
    random,
    open(signal) {
      const { transport } = context.client;
      if (transport.openSocket === undefined) throw new TypeError("this transport does not support WebSockets");
      return transport.openSocket({
        path: sessionPath(context.namespace, run.name),
        protocols: [sessionProtocol],
        signal,
      });
    },
    async whyOver() {
      const now = await run.get();
      return now.status?.phase === "Ready" || now.status?.phase === "Finalizing" ? undefined : whyEnded(now);
    },
  });
  await connection.whenConnected(signal).catch((error: unknown) => {
    // For an API group that is not served, the API server returns a 404 without an object name.
    if (!isNotFound(error) || error.status.details?.name !== undefined) throw error;
    throw new SessionEndedError(
      "the cluster does not serve the Session API; install the Helm chart with runExtensionAPI.enabled=true",
    );
  });
  return Object.assign(new ConnectedSession(connection, random, () => drainRun(run.name, context)), { run });
}
