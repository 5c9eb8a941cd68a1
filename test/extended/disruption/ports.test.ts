/** The ports of sessions, with the chart's certificate, signing key and two gateway replicas. */
import { once } from "node:events";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import type { PortUrl } from "#api/gateway/ports.ts";
import { sessionPath } from "#api/sessions/api.ts";
import { portProtocol } from "#api/sessions/port-protocol.ts";
import { connectPort } from "#kube/port-stream.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connect } from "#sdk/index.ts";
import { forward } from "#test/cluster/forward.ts";
import { bashRuntime, clientWithToken, installPlatform, readyRuntime, small } from "#test/cluster/platform.ts";
import { adminClient, testNamespace } from "#test/cluster/support.ts";
import { inSessions, onRuns, tokenWith } from "#test/cluster/users.ts";
import { freePort } from "#test/support/free-port.ts";

beforeAll(async () => {
  await installPlatform({
    gateway: { enabled: true, replicas: 2, resources: small, ports: { domain: "sandbox.example.net" } },
  });
});
afterAll(async () => {
  await installPlatform();
});

/** Every Runtime Pod has the executor's Node.js. */
const server = `/kruntimes/lib/ld.so --library-path /kruntimes/lib /kruntimes/node -e 'http.createServer((_, response) => response.end("hello")).listen(8000, "127.0.0.1")'`;

test("the permission to use a session is enough to forward a port and to get a URL that the gateway serves", async () => {
  await using own = await testNamespace("ports");
  const namespace = own.name;
  await readyRuntime(adminClient(), bashRuntime(namespace));
  await using cluster = await connect({ kubeconfig: inject("kubeconfig"), namespace });
  await using session = await cluster.openSession({ runtime: "bash", name: "web" });
  session.spawn(server, { background: true });
  await session.exec("until (: < /dev/tcp/127.0.0.1/8000) 2> /dev/null; do sleep 0.1; done", { timeoutSeconds: 60 });

  const path = sessionPath(namespace, "web");
  const as = async (name: string, rule: object) => clientWithToken(await tokenWith(namespace, name, [rule])).transport;
  const user = await as("user", { ...inSessions, resourceNames: ["web"] });
  const reader = await as("reader", onRuns("get"));
  const urlRequest = { method: "GET", path: `${path}/ports/8000` } as const;
  await expect(reader.request(urlRequest)).rejects.toMatchObject({ code: 403 });
  await expect(reader.openSocket?.({ path, protocols: [portProtocol] })).rejects.toMatchObject({ code: 403 });

  const socket = (await user.openSocket?.({ path, protocols: [portProtocol] })) ?? expect.unreachable();
  const stream = await connectPort(socket, { port: 8000 });
  stream.write("GET / HTTP/1.0\r\n\r\n");
  expect(await text(stream)).toMatch(/hello$/);

  const url = new URL((await user.request<PortUrl>(urlRequest)).url);
  const port = await freePort();
  using _ = await forward("gateway-ports", port);
  const { ca } = await findGateway(adminClient());
  const get = async (query: string) => {
    const target = { host: "127.0.0.1", port, servername: url.hostname, ca, path: `/${query}` };
    return text((await once(request({ ...target, headers: { host: url.host } }).end(), "response"))[0]);
  };

  expect(await get(url.search)).toBe("hello");
  expect(JSON.parse(await get(""))).toMatchObject({ code: 401 });
});
