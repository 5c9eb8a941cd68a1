import { beforeAll, expect, test } from "vitest";
import { silentLogger } from "#kube/silent-logger.ts";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { expectValidOpenApi, type OpenApiDocument, publicOperationsOf } from "#test/support/openapi.ts";
import { type ConsoleOptions, serveConsole } from "./server.ts";

let document: OpenApiDocument;

// The console does not start if one of its routes has no schema.
beforeAll(async () => {
  const running = await serveConsole({
    port: 0,
    host: "127.0.0.1",
    key: new Uint8Array(32),
    clock: new VirtualClock(),
    logger: silentLogger,
    authenticator: { close() {} },
    singleSignOn: {},
  } as unknown as ConsoleOptions);
  document = (await (await fetch(`http://127.0.0.1:${running.port}/api/openapi.json`)).json()) as OpenApiDocument;
  await running.close();
});

test("the document is valid OpenAPI", () => expectValidOpenApi(document));

test("only logging in and the descriptions of the product need no login", () => {
  expect(publicOperationsOf(document).sort()).toEqual([
    "delete /api/session",
    "get /api/charts",
    "get /api/logins",
    "get /api/openapi.json",
    "get /login",
    "get /login/callback",
    "post /api/session",
    "post /tokens/refresh",
  ]);
});
