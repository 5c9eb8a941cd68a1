import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { runs } from "#api/resources.ts";
import { sessionPath, sessionProtocol, sessionsRoot } from "#api/sessions/api.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { serveServices } from "#runtime/agent/services/service-port.ts";
import { AccessControl } from "#serving/access/access.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { ExtensionServer, frontProxy } from "#test/support/extension-server.ts";
import { LogFixture } from "#test/support/log-fixture.ts";
import { SessionFixture } from "../testing/session-fixture.ts";
import { addSessionRoutes } from "./api-routes.ts";
import { SessionRelay } from "./session-relay.ts";

const access = { demand: async () => {}, demandWorkspace: () => expect.unreachable() };

test("a WebSocket from the API server is relayed to the session's agent in both directions", async () => {
  const plane = new ControlPlane();
  const session = await new SessionFixture().open();
  const directory = await mkdtemp(`${tmpdir()}/session-`);
  const socket = `${directory}/s`;
  const agent = await serveServices({ socket }, { clock: plane.clock, logger: silentLogger, find: () => session });
  const api = new ExtensionServer();
  onTestFinished(async () => {
    await api.stop();
    agent.close();
    plane.stop();
    await rm(directory, { recursive: true });
  });
  const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
  const claimed = { ...placed, attempt: 1, startTime: "2026-01-01T00:00:00Z" };
  await plane.create(
    runs,
    { metadata: { name: "s", namespace: "default" }, spec: { runtime: "bash", mode: { session: {} } } },
    { phase: "Scheduled", ...placed },
    { phase: "Running", ...claimed },
    { phase: "Ready", ...claimed, endpoint: agent.endpoint },
  );
  const relay = new SessionRelay(plane.client, async () => connect(socket));
  await api.start(new LogFixture("pods/log"), undefined, (app) => addSessionRoutes(app, relay, { access }));
  const identity = { ca: api.ca, cert: frontProxy.cert, key: frontProxy.key, headers: { "x-remote-user": "ada" } };
  const caller = new WebSocket(api.url + sessionPath("default", "s"), sessionProtocol, identity);
  await once(caller, "open");
  caller.send('{"type":"list"}');
  const [response] = await Promise.race([once(caller, "message"), once(caller, "close")]);
  expect(JSON.parse(response)).toEqual({ type: "operations", operations: [] });
  const headers = { ...identity.headers, connection: "Upgrade", upgrade: "websocket" };
  const rejected = await api.send(sessionPath("default", "none"), { headers });
  expect([rejected.status().status, rejected.headers.connection]).toEqual(["Failure", "close"]);
  expect((await api.send(sessionsRoot)).code).toBe(200);
});

test.each([
  ["allows", { allowed: true }, 404],
  ["denies", { allowed: false }, 403],
  ["does not respond", undefined, 503],
])("a connection is relayed only if the review allows create: the API server %s", async (_, status, code) => {
  const plane = new ControlPlane();
  const api = new ExtensionServer();
  onTestFinished(async () => {
    await api.stop();
    plane.stop();
  });
  const reviews: unknown[] = [];
  const request = async ({ body }: ApiRequest) => {
    reviews.push(body);
    return { status };
  };

  const relay = new SessionRelay(plane.client, () => expect.unreachable());
  const access = new AccessControl({ transport: { request } as Transport, clock: plane.clock });
  await api.start(new LogFixture("pods/log"), undefined, (app) => addSessionRoutes(app, relay, { access }));
  const headers = {
    "x-remote-user": "ada",
    "x-remote-group": "cn=dev,ou=teams",
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-key": `${"a".repeat(22)}==`,
    "sec-websocket-protocol": sessionProtocol,
  };
  expect((await api.send(sessionPath("default", "missing"), { headers })).code).toBe(code);
  const resourceAttributes = { verb: "create", subresource: "session", namespace: "default", name: "missing" };
  expect(reviews).toMatchObject([{ spec: { user: "ada", groups: ["cn=dev,ou=teams"], resourceAttributes } }]);
});
