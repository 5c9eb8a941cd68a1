/** The methods for sessions, which are the same with a kubeconfig and through the gateway. */
import type { SessionInfo } from "#api/gateway/session-info.ts";
import { runs } from "#api/resources.ts";
import { modeOf, unfinishedRuns } from "#api/runs/spec.ts";
import { listAll } from "#kube/client.ts";
import { type ListOptions, labelSelectorOf, oldestFirst, rejectUnknownOptions } from "#sdk/options.ts";
import { getSessionRun, requireOpen, sessionInfoOf } from "./info.ts";
import { type OpenSessionOptions, openOnRoute, openSessionOptionNames } from "./open.ts";
import { checkOpeningOptions, type OpeningOptions, openingOptionNames, waitForSession } from "./opening.ts";
import { resumeRun } from "./pausing.ts";
import { type ClientSession, connectSession, leaveOpen, type SessionRoute } from "./session.ts";

/** Options for {@link SessionClient.joinSession}. */
export interface JoinSessionOptions extends Pick<OpeningOptions, "openTimeoutSeconds" | "onWaiting"> {
  /** Aborting this signal stops the wait. It never ends the session. */
  readonly signal?: AbortSignal | undefined;
}

/** Opens and finds sessions. A request that the cluster rejects throws a StatusError. */
export interface SessionClient<S extends ClientSession = ClientSession> {
  /**
   * Opens a session, which is a sandbox on a warm Pod, and waits until it is ready. Declare it with `await using` to
   * close it at the end of the block.
   *
   * @throws StatusError with code 404 if the Runtime does not exist, or with code 409 if the name is taken
   * @throws SessionEndedError if the session fails to open
   * @throws SessionOpenTimeoutError if the session is not ready within `openTimeoutSeconds`
   */
  openSession(options: OpenSessionOptions): Promise<S>;
  /**
   * Connects to an existing session, and waits if it is still opening. The end of an `await using` block only
   * disconnects. To end the session, call `close()`.
   *
   * @throws StatusError with code 404 if there is no such session
   * @throws SessionEndedError if the session has ended
   * @throws SessionOpenTimeoutError if the session is not ready within `openTimeoutSeconds`. The session continues to
   * wait.
   */
  joinSession(name: string, options?: JoinSessionOptions): Promise<S>;
  /**
   * Starts a paused session again with its saved files, and connects to it. If the session is not paused, this only
   * connects. The end of an `await using` block only disconnects.
   *
   * @throws SessionEndedError if the session has ended, or could not be started and is still paused
   * @throws SessionOpenTimeoutError if the session is not ready within `openTimeoutSeconds`. The session continues to
   * wait.
   */
  resumeSession(name: string, options?: JoinSessionOptions): Promise<S>;
  /**
   * Returns the current state of a session, even if it has ended.
   *
   * @throws StatusError with code 404 if there is no such session
   */
  getSession(name: string): Promise<SessionInfo>;
  /** Lists the sessions in the namespace that have not ended or been closed, oldest first. */
  listSessions(options?: ListOptions): Promise<SessionInfo[]>;
}

export function sessionClient<S extends ClientSession>(route: SessionRoute<S>): SessionClient<S> {
  const { context } = route;
  return {
    async openSession(options) {
      rejectUnknownOptions(options, openSessionOptionNames);
      return openOnRoute(options, route);
    },
    async joinSession(name, options = {}) {
      rejectUnknownOptions(options, openingOptionNames);
      const run = await getSessionRun(name, context);
      requireOpen(run);
      return leaveOpen(await openedSession(name, route, options, run.status?.phase === "Ready"));
    },
    async resumeSession(name, options = {}) {
      rejectUnknownOptions(options, openingOptionNames);
      const resuming: SessionRoute<S> = {
        ...route,
        whenReady: (_, signal, onStatus) => resumeRun(name, context, signal, onStatus),
      };
      return leaveOpen(await openedSession(name, resuming, options));
    },
    getSession: async (name) => sessionInfoOf(await getSessionRun(name, context)),
    async listSessions(options = {}) {
      const { client, namespace } = context;
      const selectors = { labelSelector: labelSelectorOf(options), fieldSelector: unfinishedRuns };
      const { items } = await listAll(client.of(runs), { namespace, ...selectors });
      const open = items.filter(({ spec }) => modeOf(spec) === "session" && spec.termination === undefined);
      return oldestFirst(open).map(sessionInfoOf);
    },
  };
}

/** Waits until an existing session is ready, and connects to it. A failure does not end the session. */
export async function openedSession<S extends ClientSession>(
  name: string,
  route: SessionRoute<S>,
  options: JoinSessionOptions,
  isReady = false,
): Promise<S> {
  checkOpeningOptions(options);
  return waitForSession(
    {
      name,
      async connect(signal, onStatus) {
        if (!isReady) await route.whenReady(name, signal, onStatus);
        return connectSession(name, route, signal);
      },
    },
    options,
    route.context.clock,
  );
}
