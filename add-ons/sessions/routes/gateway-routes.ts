import type { FastifyInstance } from "fastify";
import { sessionProtocol } from "#api/sessions/api.ts";
import { ClientMessage, ServerMessage } from "#api/sessions/messages.ts";
import { addCollection, type TaskRouteDeps } from "#gateway/tasks/routes.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { takeOver } from "#process/route-upgrades.ts";
import { addRoute } from "#process/routes.ts";
import { drainRun, hasRunEnded } from "#sdk/runs/runs.ts";
import type { AccessControl } from "#serving/access/access.ts";
import type { SessionRelay } from "./session-relay.ts";

/** Adds the routes with which SDKs and browsers open, connect to and close sessions. */
export function addSessionRoutes(
  gateway: FastifyInstance,
  deps: TaskRouteDeps & {
    readonly access: AccessControl;
    readonly sessions: SessionRelay;
  },
): void {
  const { access, sessions } = deps;
  addCollection(
    gateway,
    { mode: "session", until: (run) => run.status?.phase === "Ready" || hasRunEnded(run), end: drainRun },
    deps,
  );
  addRoute(
    gateway,
    {
      method: "GET",
      url: "/v1/namespaces/:namespace/sessions/:name/connect",
      operationId: "connectToSession",
      summary: `Opens a WebSocket with the subprotocol ${sessionProtocol}`,
      webSocket: { protocol: sessionProtocol, clientMessage: ClientMessage, serverMessage: ServerMessage },
      responses: { 101: { description: "The WebSocket is open and accepts operations." } },
    },
    async ({ requester: user, headers, params: { namespace, name } }, reply) => {
      await access.demandSession(user, { namespace, name });
      if (headers["sec-websocket-key"] !== undefined && headers.upgrade === undefined) {
        const message =
          "the WebSocket request arrived without its Upgrade header; a proxy must forward the Upgrade and Connection headers over HTTP/1.1";
        throw new StatusError(failure(426, "UpgradeRequired", message));
      }

      await sessions.relay(
        {
          namespace,
          name,
          headers,
          user: user.username,
          authorizeWorkspace: (workspace) => access.demandWorkspace(user, workspace),
        },
        () => takeOver(reply.hijack().raw),
      );
    },
  );
}
