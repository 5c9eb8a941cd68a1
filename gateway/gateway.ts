import type { FastifyInstance } from "fastify";
import type { AgentLink } from "#agent-link/port.ts";
import type { PortSite } from "#agent-link/port-urls.ts";
import { SessionRelay } from "#agent-link/session-relay.ts";
import { failureHeader } from "#api/gateway/api.ts";
import type { KubeDeps } from "#kube/resource.ts";
import type { KeyPair } from "#process/http-server.ts";
import { serveOpenApi } from "#process/openapi.ts";
import { AccessControl, type Authenticate } from "#serving/access/access.ts";
import { credentialsOf } from "#serving/access/credentials.ts";
import type { FunctionRouter } from "#serving/functions/router.ts";
import { addFunctionRoutes } from "#serving/functions/routes.ts";
import type { GatewayLimits } from "#serving/limits.ts";
import { addFunctionManagementRoutes } from "./function-management/routes.ts";
import { addPortRoutes } from "./ports/routes.ts";
import { addResourceRoutes } from "./resources/routes.ts";
import { type GatewayServer, healthRoute, serveGateway } from "./server.ts";
import { addSessionRoutes } from "./sessions/routes.ts";
import { Callers, type ConnectAs } from "./tasks/callers.ts";
import { addTaskRoutes } from "./tasks/routes.ts";
import { addUploadRoutes } from "./uploads/routes.ts";
import { DeliveryMonitor } from "./webhooks/monitor.ts";
import type { DeliveryLimits } from "./webhooks/rate-limiter.ts";
import { addWebhookRoute } from "./webhooks/routes.ts";

export interface GatewayOptions extends KubeDeps {
  readonly authenticate: Authenticate;
  readonly connectAs: ConnectAs;
  readonly link: AgentLink;
  /** A started router. Close it after the gateway. */
  readonly router: FunctionRouter;
  readonly port: number;
  readonly host: string;
  readonly pair: KeyPair;
  readonly limits?: GatewayLimits;
  readonly deliveryLimits?: DeliveryLimits;
  readonly deliveryMonitor?: DeliveryMonitor;
  /** How long the gateway keeps serving after `close` is called, in milliseconds. Defaults to 0. */
  readonly lingerMs?: number;
  /** The origins of the web pages that may call the gateway. */
  readonly allowedOrigins?: readonly string[];
  /** Where the ports of sessions are served. Undefined if port URLs are off. */
  readonly portSite?: PortSite | undefined;
}

/** Starts a gateway, and resolves when it is serving. */
export async function startGateway(options: GatewayOptions): Promise<GatewayServer> {
  const { client, clock, random, authenticate, link, router } = options;
  const shutdown = new AbortController();
  const access = new AccessControl({ transport: client.transport, clock, authenticate });
  const callers = new Callers(options.connectAs, clock);
  const sessions = new SessionRelay(client, link);
  const server = await serveGateway({
    ...options,
    identify: (request) => access.user(credentialsOf(request)),
    routes(gateway) {
      addOpenApiRoute(gateway);
      addFunctionRoutes(gateway, { access, router, random });
      addSessionRoutes(gateway, {
        access,
        sessions,
        callers,
        clock,
        random,
        shutdownSignal: shutdown.signal,
      });
      addFunctionManagementRoutes(gateway, { callers, clock, random, shutdownSignal: shutdown.signal });
      addPortRoutes(gateway, { access, client, clock, portSite: options.portSite });
      addResourceRoutes(gateway, { callers, clock, shutdownSignal: shutdown.signal });
      const { deliveryMonitor: monitor = new DeliveryMonitor(options), deliveryLimits: limits } = options;
      addWebhookRoute(gateway, { callers, clock, random, monitor, limits });
      addUploadRoutes(gateway, { callers, clock });
      addTaskRoutes(gateway, { callers, clock, random, shutdownSignal: shutdown.signal });
    },
  });
  return {
    port: server.port,
    get requestsInFlight() {
      return server.requestsInFlight;
    },
    useKeyPair: (pair) => server.useKeyPair(pair),
    async close() {
      shutdown.abort();
      sessions.close();
      await server.close();
      await callers.close();
    },
  };
}

/** Serves the gateway's OpenAPI document. Call this before adding any other route. */
function addOpenApiRoute(gateway: FastifyInstance): void {
  serveOpenApi(gateway, {
    url: "/openapi.json",
    info: {
      title: "kruntimes Runtime Gateway",
      version: "v1",
      description: `Call functions, open sessions and run tasks on warm Pods. Errors that come from kruntimes instead of a handler have the header ${failureHeader}.`,
    },
    security: ["token", { type: "http", scheme: "bearer", description: "A Kubernetes bearer token." }],
    otherRoutes: [{ ...healthRoute, isPublic: true }],
  });
}
