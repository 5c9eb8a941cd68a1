/** Reads the OpenAPI documents from running servers. A server does not start if one of its routes has no schema. */

import { Agent, request } from "undici";
import { loadAddOns } from "#add-ons/index.ts";
import { createClient } from "#clients/client.ts";
import { type ConsoleOptions, serveConsole } from "#console/server/server.ts";
import { type GatewayOptions, startGateway } from "#gateway/gateway.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import type { Transport } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import type { OpenApiDocument } from "./openapi.ts";

export async function gatewayDocument(): Promise<OpenApiDocument> {
  const pair = makeCertificate("localhost");
  // No route is called, so the client sends no requests.
  const client = createClient({} as Transport);
  const options = { port: 0, host: "127.0.0.1", pair, logger: silentLogger, clock: new VirtualClock(), client };
  const addOnRoutes = (await loadAddOns("gateway")).flatMap((addOn) => addOn.create(options as never, {}).routes ?? []);
  const gateway = await startGateway({ ...options, addOnRoutes } as unknown as GatewayOptions);
  const dispatcher = new Agent({ connect: { ca: pair.cert, servername: "localhost" } });
  const { body } = await request(`https://127.0.0.1:${gateway.port}/openapi.json`, { dispatcher });
  const document = (await body.json()) as OpenApiDocument;
  await dispatcher.close();
  await gateway.close();
  return document;
}

export async function consoleDocument(): Promise<OpenApiDocument> {
  const running = await serveConsole({
    port: 0,
    host: "127.0.0.1",
    key: new Uint8Array(32),
    clock: new VirtualClock(),
    logger: silentLogger,
    authenticator: { close() {} },
    singleSignOn: {},
  } as unknown as ConsoleOptions);
  const document = (await (await fetch(`http://127.0.0.1:${running.port}/api/openapi.json`)).json()) as OpenApiDocument;
  await running.close();
  return document;
}
