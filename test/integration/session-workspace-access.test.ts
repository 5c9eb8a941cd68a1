/** Every route to a session in a workspace requires the permission to use that workspace. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { addPortRoutes } from "#add-ons/sessions/ports/routes.ts";
import { addPortUrlRoute, addSessionRoutes } from "#add-ons/sessions/routes/api-routes.ts";
import { addSessionRoutes as addGatewaySessionRoutes } from "#add-ons/sessions/routes/gateway-routes.ts";
import { SessionRelay } from "#add-ons/sessions/routes/session-relay.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { sessionPath, sessionProtocol } from "#api/sessions/api.ts";
import { serveGateway } from "#gateway/server.ts";
import { Callers } from "#gateway/tasks/callers.ts";
import type { ResourceAttributes } from "#kube/access-review.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { type ApiRequest, type Transport, TransportError } from "#kube/transport.ts";
import { AccessControl, tokenOf } from "#serving/access/access.ts";
import { systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { ExtensionServer } from "#test/support/extension-server.ts";
import { LogFixture } from "#test/support/log-fixture.ts";
import { ControlPlane } from "./support/control-plane.ts";

const plane = new ControlPlane();
const api = new ExtensionServer();
const pair = makeCertificate("localhost");
const relay = new SessionRelay(plane.client, () => Promise.reject(new Error("the request has reached the Pod")));
let gateway: Awaited<ReturnType<typeof serveGateway>>;

/** Everyone may work in sessions, and only `owner` may use the workspace. */
async function review({ body }: ApiRequest) {
  const { user, resourceAttributes } = (body as { spec: { user: string; resourceAttributes: ResourceAttributes } })
    .spec;
  const { verb, resource, subresource, namespace, name } = resourceAttributes;
  if (resource === "runs") return { status: { allowed: true } };
  if (user === "unlucky") throw new TransportError("the API server is down");

  const permission = `${user} ${verb} ${resource}/${subresource} ${namespace}/${name}`;
  return { status: { allowed: permission === "owner use persistentworkspaces/use default/files" } };
}

beforeAll(async () => {
  const { client, clock } = plane;
  const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
  const claimed = { ...placed, attempt: 1, startTime: "2026-01-01T00:00:00Z" };
  const spec: Run["spec"] = { runtime: "bash", workspace: { name: "files" }, mode: { session: {} } };
  await plane.create(
    runs,
    { metadata: { name: "s", namespace: "default" }, spec },
    { phase: "Scheduled", ...placed },
    { phase: "Running", ...claimed },
    { phase: "Ready", ...claimed, endpoint: { protocol: "HTTP", url: "unix:agent" } },
  );

  const access = new AccessControl({ transport: { request: review } as Transport, clock });
  const ports = { client, clock, portSite: { base: new URL("https://ports.example"), key: new Uint8Array(32) } };
  await api.start(new LogFixture("pods/log"), undefined, (app) => {
    addSessionRoutes(app, relay, { access });
    addPortUrlRoute(app, ports, { access });
  });

  const deps = { ...ports, access, sessions: relay, random: systemRandom };
  const callers = new Callers(() => expect.unreachable(), clock);
  gateway = await serveGateway({
    port: 0,
    host: "127.0.0.1",
    pair,
    logger: silentLogger,
    identify: async ({ headers }) => ({ username: tokenOf(headers.authorization) }),
    routes(app) {
      addGatewaySessionRoutes(app, { ...deps, callers, shutdownSignal: AbortSignal.abort() });
      addPortRoutes(app, deps);
    },
  });
});

afterAll(async () => {
  await Promise.all([api.stop(), gateway?.close()]);
  plane.stop();
});

const upgrade = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-key": `${"a".repeat(22)}==`,
  "sec-websocket-protocol": sessionProtocol,
};

async function viaApiServer(user: string, suffix: string, headers = {}): Promise<string> {
  const response = await api.send(sessionPath("default", "s") + suffix, {
    headers: { ...headers, "x-remote-user": user },
  });
  return `${response.code} ${JSON.stringify(response.status())}`;
}

async function viaGateway(user: string, suffix: string, headers = {}): Promise<string> {
  const target = { host: "127.0.0.1", port: gateway.port, ca: pair.cert, agent: false };
  const path = `/v1/namespaces/default/sessions/s${suffix}`;
  const outgoing = request({ ...target, path, headers: { ...headers, authorization: `Bearer ${user}` } }).end();
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

describe.each<[string, (user: string) => Promise<string>, RegExp]>([
  ["a connection through the API server", (user) => viaApiServer(user, "", upgrade), /has reached the Pod/],
  ["a connection through the gateway", (user) => viaGateway(user, "/connect", upgrade), /has reached the Pod/],
  ["a port URL from the API server", (user) => viaApiServer(user, "/ports/3000"), /^200 .*ports.example/],
  ["a port URL from the gateway", (user) => viaGateway(user, "/ports/3000"), /^200 .*ports.example/],
])("%s", (_, send, allowed) => {
  test("requires use, and is denied if the review fails", async () => {
    expect(await send("owner")).toMatch(allowed);
    expect(await send("stranger")).toMatch(/^403 .*requires the verb use on persistentworkspaces\/use/);
    expect(await send("unlucky")).toMatch(/^503 .*could not check permission/);
  });
});

test("a route that cannot check the permission does not serve the session", async () => {
  const relayed = relay.relay({ namespace: "default", name: "s", headers: upgrade }, () => expect.unreachable());

  await expect(relayed).rejects.toMatchObject({ code: 403 });
});
