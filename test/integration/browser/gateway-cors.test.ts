/** Tests the gateway's CORS headers in a real browser. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { serveGateway } from "#gateway/server.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { tokenOf } from "#serving/access/access.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { startChromium } from "./browser.ts";

test("a page from an allowed origin calls the gateway and reads its errors, and other pages cannot", async () => {
  const site = createServer((_, response) => response.end("a page")).listen(0, "127.0.0.1");
  await once(site, "listening");
  onTestFinished(() => site.close().closeAllConnections());
  const { port } = site.address() as AddressInfo;
  const gateway = await serveGateway({
    port: 0,
    host: "127.0.0.1",
    pair: makeCertificate("localhost"),
    logger: silentLogger,
    allowedOrigins: [`http://127.0.0.1:${port}`],
    identify: async ({ headers }) => ({ username: tokenOf(headers.authorization) }),
    routes: (app) => void app.put("/", async ({ requester }) => requester.username),
  });
  onTestFinished(() => gateway.close());
  await using browser = await startChromium();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  const call = (authorization: string) =>
    page.evaluate(
      async ({ url, headers }) => {
        const response = await fetch(url, { method: "PUT", headers, body: "{}" });
        return response.headers.get("kruntimes-failure") ?? response.text();
      },
      {
        url: `https://127.0.0.1:${gateway.port}/`,
        headers: { authorization, "content-type": "application/json", "idempotency-key": "a" },
      },
    );
  await page.goto(`http://127.0.0.1:${port}`);
  expect([await call("Bearer ann"), await call("none")]).toEqual(["ann", "Unauthorized"]);
  await page.goto(`http://localhost:${port}`);
  await expect(call("Bearer ann")).rejects.toThrow("Failed to fetch");
});
