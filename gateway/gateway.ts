import type { FastifyInstance } from "fastify";
import { failureHeader } from "#api/gateway/api.ts";
import type { KeyPair } from "#process/http-server.ts";
import { serveOpenApi } from "#process/openapi.ts";
import { AccessControl } from "#serving/access/access.ts";
import { credentialsOf } from "#serving/access/credentials.ts";
import type { GatewayLimits } from "#serving/limits.ts";
import type { GatewayDeps, GatewayRoutes } from "./add-on.ts";
import { addResourceRoutes } from "./resources/routes.ts";
import { type GatewayServer, healthRoute, serveGateway } from "./server.ts";
import { Callers } from "./tasks/callers.ts";
import { addTaskRoutes } from "./tasks/routes.ts";
import { addUploadRoutes } from "./uploads/routes.ts";
import { DeliveryMonitor } from "./webhooks/monitor.ts";
import type { DeliveryLimits } from "./webhooks/rate-limiter.ts";
import { addWebhookRoute } from "./webhooks/routes.ts";

export interface GatewayOptions extends GatewayDeps {
  readonly addOnRoutes: readonly GatewayRoutes[];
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
}

/** Starts a gateway, and resolves when it is serving. */
export async function startGateway(options: GatewayOptions): Promise<GatewayServer> {
  const { client, clock, random, authenticate, link } = options;
  const shutdown = new AbortController();
  const access = new AccessControl({ transport: client.transport, clock, authenticate });
  const callers = new Callers(options.connectAs, clock);
  const server = await serveGateway({
    ...options,
    identify: (request) => access.user(credentialsOf(request)),
    routes(gateway) {
      addOpenApiRoute(gateway);
      for (const addRoutes of options.addOnRoutes)
        addRoutes(gateway, { access, callers, client, link, clock, random, shutdownSignal: shutdown.signal });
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
