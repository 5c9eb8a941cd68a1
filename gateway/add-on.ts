import type { FastifyInstance } from "fastify";
import type { AgentLink, Installation } from "#agent-link/port.ts";
import type { KubeDeps } from "#kube/resource.ts";
import type { ServerAddOn } from "#process/server-add-on.ts";
import type { AccessControl, Authenticate } from "#serving/access/access.ts";
import type { ConnectAs } from "./tasks/callers.ts";
import type { TaskRouteDeps } from "./tasks/routes.ts";

/** What a server needs to act for the gateway's users. */
export interface GatewayDeps extends KubeDeps {
  readonly authenticate: Authenticate;
  readonly connectAs: ConnectAs;
  readonly link: AgentLink;
}

export type GatewayRoutes = (
  gateway: FastifyInstance,
  deps: TaskRouteDeps & Pick<GatewayDeps, "client" | "link"> & { readonly access: AccessControl },
) => void;

/** What an add-on contributes to the gateway's process. */
export type GatewayAddOn = ServerAddOn<
  GatewayDeps & {
    readonly installation: Installation | undefined;
    /** The name of this Pod. */
    readonly replica: string;
    readonly shutdownSignal: AbortSignal;
  },
  { readonly routes?: GatewayRoutes }
>;
