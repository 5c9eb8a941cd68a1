import type { FastifyInstance } from "fastify";
import { failureHeader } from "#api/gateway-api.ts";
import { serveOpenApi } from "#process/openapi.ts";
import { healthRoute } from "./server.ts";

/** Serves the gateway's OpenAPI document. Call this before adding any other route. */
export function addOpenApiRoute(gateway: FastifyInstance): void {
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
