import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { failureHeader } from "#api/gateway-api.ts";
import { type ApiDescription, collectRoutes, type OpenApiDocument, openApiDocument } from "#process/openapi.ts";
import { addRoute } from "#process/routes.ts";
import { healthRoute } from "./server.ts";

const gatewayApi: ApiDescription = {
  info: {
    title: "kruntimes Runtime Gateway",
    version: "v1",
    description: `Call functions, open sessions and run tasks on warm Pods. Errors that come from kruntimes instead of a handler have the header ${failureHeader}.`,
  },
  security: ["token", { type: "http", scheme: "bearer", description: "A Kubernetes bearer token." }],
};

/** Serves the OpenAPI document. Call this first: it describes the routes that are added later, and requires their schemas. */
export function addOpenApiRoute(gateway: FastifyInstance): void {
  const routes = collectRoutes(gateway);
  let document: OpenApiDocument | undefined;
  addRoute(
    gateway,
    {
      method: "GET",
      url: "/openapi.json",
      operationId: "getOpenApi",
      summary: "Returns this document",
      responses: { 200: { description: "The OpenAPI document.", schema: Type.Object({}) } },
    },
    () => {
      document ??= openApiDocument(gatewayApi, [{ ...healthRoute, isPublic: true }, ...routes]);
      return document;
    },
    { config: { isPublic: true } },
  );
}

export const openApi = {};
