import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { ClientMessage, ServerMessage } from "#api/sessions/messages.ts";
import { serveOpenApi } from "#process/openapi.ts";
import type { Route } from "#process/routes.ts";
import { intentHeader } from "../protocol.ts";
import { Changes, TerminalFrame, TerminalNotice, TopicRequest } from "../socket-schemas.ts";

const responses = { 101: { description: "The WebSocket is open." } };

/** The WebSockets, which sockets.ts serves without Fastify. */
const socketRoutes: readonly Route[] = [
  {
    method: "GET",
    url: "/api/live",
    operationId: "connectToLiveUpdates",
    summary: "Opens a WebSocket that watches objects and follows logs",
    webSocket: { clientMessage: TopicRequest, serverMessage: Changes },
    responses,
  },
  {
    method: "GET",
    url: "/api/terminal/:namespace/:name",
    operationId: "connectToTerminal",
    summary: "Opens a WebSocket that relays the messages of a session",
    webSocket: {
      clientMessage: TerminalFrame(ClientMessage),
      serverMessage: Type.Union([TerminalFrame(ServerMessage), TerminalNotice]),
    },
    responses,
  },
];

/** Serves the console's OpenAPI document. Call this before adding any other route. */
export function addOpenApiRoute(app: FastifyInstance): void {
  serveOpenApi(app, {
    url: "/api/openapi.json",
    info: {
      title: "kruntimes console",
      version: "v1",
      description: `The routes that the console's page uses. They can change in any release. Every request other than GET needs the header ${intentHeader}.`,
    },
    security: ["login", { type: "apiKey", in: "header", name: "cookie", description: "The cookies of a login." }],
    otherRoutes: socketRoutes,
  });
}
