import { anyWorkspace } from "#agent-link/session-workspace.ts";
import { sessionsRoot, sessionsVersion } from "#api/sessions/api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { LocalInstance } from "../../local.ts";
import type { SessionRelay } from "./session-relay.ts";

const form = new RegExp(`^${sessionsRoot}/${sessionsVersion}/namespaces/([^/]+)/runs/([^/]+)/session$`);

/** Serves `GET .../runs/NAME/session` as a WebSocket. */
export function sessionUpgrades(
  sessions: SessionRelay,
  authorized: (authorization: string | undefined) => boolean,
): NonNullable<LocalInstance["upgrades"]> {
  return {
    async upgrade(request, socket) {
      const [, namespace, name] = form.exec(request.path) ?? [];
      const { headers } = request.incoming;
      if (!authorized(headers.authorization)) throw new StatusError(failure(401, "Unauthorized", "Unauthorized"));
      if (namespace === undefined || name === undefined) {
        const message = `${request.path} does not support connection upgrades; only runs/session does. Programs on a local cluster run on this machine, so connect to their ports directly`;
        throw new StatusError(failure(404, "NotFound", message));
      }

      socket.unshift(request.head);
      await sessions.relay({ namespace, name, headers, ...anyWorkspace }, () => socket);
    },
    close: () => sessions.close(),
  };
}
