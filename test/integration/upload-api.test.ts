import { connect } from "node:tls";
import { Agent, request } from "undici";
import { expect, onTestFinished, test } from "vitest";
import type { CallerName } from "#agent-link/port.ts";
import { maxUploadRequestBytes, uploadPath } from "#api/artifacts/upload-api.ts";
import { labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { serveApi } from "#extension-api/server/https-server.ts";
import { addUploadRoutes } from "#extension-api/uploads/routes.ts";
import { pods } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { serveServices } from "#runtime/agent/services/service-port.ts";
import { systemClock as clock } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { sha256 } from "#util/hash.ts";
import { frontProxy, requestHeaders } from "../support/extension-server.ts";
import { AgentFixture } from "./support/agent-fixture.ts";
import { bashRuntime, namespace } from "./support/cluster.ts";

const body = JSON.stringify({ digest: `sha256:${sha256("a")}`, sizeBytes: 1, part: { offset: 0, data: btoa("a") } });

/**
 * Starts the server and an agent, which takes the server for `caller`. The Runtime also has a Pod that cannot be
 * reached.
 */
async function start(caller: CallerName) {
  const { client, store } = new AgentFixture();
  await client.of(runtimes).create(bashRuntime());
  for (const name of ["a-unreachable", "b-working"]) {
    const metadata = { name, namespace, labels: { [labels.runtime]: "bash" } };
    const pod = await client.of(pods).create({
      metadata: { ...metadata, annotations: currentAgent },
      spec: { containers: [{ name: "runtimed", image: "x", args: ["--artifact-claim=artifacts"] }] },
    });
    await client.of(pods).update({ ...pod, status: { conditions: [{ type: "Ready", status: "True" }] } }, "status");
  }

  const pair = makeCertificate("localhost");
  const address = { host: "127.0.0.1", port: 0, pair, identify: async () => caller };
  const agent = await serveServices(address, { clock, logger, store, find: () => undefined });
  const tls = { cert: pair.cert, key: pair.key, ca: pair.cert, servername: "localhost" };
  const link = async ({ name }: { name: string }) =>
    name === "b-working"
      ? connect({ ...tls, host: "127.0.0.1", port: Number(new URL(agent.endpoint.url).port) })
      : Promise.reject(new Error("no route"));
  const routes: Parameters<typeof serveApi>[0]["routes"] = (api) => addUploadRoutes(api, { client, clock, link });
  const server = await serveApi({ port: 0, pair, requestHeaders, logger, routes, onResponse() {} });
  onTestFinished(() => server.close().then(() => agent.close()));
  return async (text: string, { cert, key } = frontProxy) => {
    const dispatcher = new Agent({ connect: { ...tls, cert, key } });
    const headers = { "x-remote-user": "ada", "content-type": "application/json" };
    const url = `https://localhost:${server.port}${uploadPath(namespace, "bash")}`;
    const response = await request(url, { method: "POST", headers, body: text, dispatcher });
    return { code: response.statusCode, json: await response.body.json().finally(() => dispatcher.destroy()) };
  };
}

test("a request from the API server reaches a working agent, and other requests are rejected", async () => {
  const post = await start("run-extension-api");
  expect(await post(body)).toEqual({ code: 200, json: { nextOffset: 1 } });
  expect(await post(body, makeCertificate("front-proxy-client"))).toMatchObject({ code: 401 });
  expect(await post("{")).toMatchObject({ code: 400 });
  expect(await post(" ".repeat(maxUploadRequestBytes + 1))).toMatchObject({ code: 413 });
});

test("an agent does not accept uploads from the gateway", async () => {
  const post = await start("gateway");
  expect(await post(body)).toMatchObject({ code: 503, json: { message: expect.stringContaining("not allowed") } });
});
