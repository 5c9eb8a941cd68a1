import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { request } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import fc from "fast-check";
import { FunctionRouter } from "#add-ons/functions/router/router.ts";
import { addFunctionRoutes } from "#add-ons/functions/router/routes.ts";
import { addSessionRoutes } from "#add-ons/sessions/routes/gateway-routes.ts";
import { SessionRelay } from "#add-ons/sessions/routes/session-relay.ts";
import { callIdHeader, failureHeader } from "#api/gateway/api.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { type ServeGatewayOptions, serveGateway } from "#gateway/server.ts";
import { Callers } from "#gateway/tasks/callers.ts";
import { addTaskRoutes } from "#gateway/tasks/routes.ts";
import { DeliveryMonitor } from "#gateway/webhooks/monitor.ts";
import { addWebhookRoute } from "#gateway/webhooks/routes.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import type { Transport } from "#kube/transport.ts";
import { AccessControl } from "#serving/access/access.ts";
import { credentialsOf } from "#serving/access/credentials.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { mutatedText } from "../mutate.ts";
import { jsonText, mutatedJson } from "../mutate-json.ts";
import { defineTarget } from "../target.ts";
import { server } from "./requests.ts";

const namespace = "default";
const token = "the-valid-token";
const task = { runtime: "bash", source: { inline: "true" }, env: [{ name: "A", value: "1" }], timeout: "1m" };
const session = { runtime: "bash", mode: { session: { idleTimeoutSeconds: 60 } } };
const handler = {
  ...task,
  source: { inline: "b = print", inlinePath: "a.py" },
  mode: { function: { handler: "a.b" } },
};
const stored = { task, session, handler };

export const mostly = <T>(usual: fc.Arbitrary<T>, odd: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 4, arbitrary: usual }, odd);
/** Node's client sends only printable characters. */
const printable = (value: string) =>
  value.replace(/[^!-~]/g, (character) => `%${Buffer.from(character).toString("hex")}`);
export const oneOf = (...examples: string[]) =>
  mostly(
    fc.constantFrom(...examples),
    mutatedText(examples, ["..", "%2F", "%00", "%", "/", "?", "&", ",", "*"]).map(printable),
  );

const routes = [
  "POST tasks",
  "POST sessions",
  "GET tasks/task",
  "GET tasks/task/events",
  "GET tasks/task/artifacts/a",
  "DELETE tasks/task",
  "GET sessions/session",
  "GET sessions/session/connect",
  "DELETE sessions/session",
  "POST workflows/hook/webhook",
  "GET functions",
  "POST functions/handler/call",
  "PUT functions/handler/http/a/b",
].map((route) => route.split(" ") as [method: string, path: string]);

const inputs = fc.constantFrom(...routes).chain(([method, path]) =>
  fc.record({
    method: mostly(fc.constant(method), fc.constantFrom("GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")),
    path: oneOf(`v1/namespaces/${namespace}/${path}`),
    query: oneOf("", "", "?wait=1s", "?wait=61s", "?wait=1s&wait=2s"),
    authorization: mostly(fc.constant(`Bearer ${token}`), oneOf("", "Bearer wrong", "Basic YTpi")),
    headers: fc.dictionary(
      fc.constantFrom("idempotency-key", "content-type", "accept", "origin", "impersonate-user", callIdHeader),
      oneOf("application/json", "text/event-stream", "https://app.example.com", "a"),
      { maxKeys: 2 },
    ),
    body: mostly(mutatedJson([task, session, handler]).map(jsonText), fc.string()),
  }),
);

/**
 * The real routes, in front of an in-memory API server and an agent that echoes the headers. Nothing here keeps a
 * process alive.
 */
async function start(change: Partial<ServeGatewayOptions>) {
  const clock = new VirtualClock();
  const random = seededRandom(1);
  const api = server();
  const client = createClient(memoryTransport(api, clock));
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  await client.of(runtimes).create({ metadata: { name: "bash", namespace }, spec: { template } });
  for (const [name, spec] of Object.entries(stored))
    await client.of(runs).create({ metadata: { name, namespace }, spec } as Run);
  const hook = { on: { webhook: { if: "body.mode" } }, jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }] } } };
  await client.of(workflows).create({ metadata: { name: "hook", namespace }, spec: hook });
  const agent = createServer(({ headers }, response) =>
    response.setHeader("connection", "close").end(JSON.stringify(headers)),
  );
  await once(agent.listen(0, "127.0.0.1").unref(), "listening");
  const link = async () => {
    const socket = connect((agent.address() as AddressInfo).port, "127.0.0.1");
    await once(socket, "connect");
    return socket;
  };

  const endpoint = { protocol: "HTTP", url: "unix:agent" } as const;
  const router = new FunctionRouter({ client, clock, random, logger, link, replica: "a" });
  const find = router.endpoints.find.bind(router.endpoints);
  const endpoints = [{ runUid: "uid", agent: { namespace, name: "pod", uid: "pod", endpoint } }];
  router.endpoints.find = async (inNamespace, name) =>
    name === "handler" ? { kind: "Run", endpoints, hasSuccessor: false } : find(inNamespace, name);
  const access = new AccessControl({
    transport: { request: async () => ({ status: { allowed: true } }) } as unknown as Transport,
    clock,
    authenticate: async (presentedToken) => (presentedToken === token ? { username: "ann" } : undefined),
  });
  const callers = new Callers(() => memoryTransport(api, clock), clock);
  // With an aborted signal, waits and event streams end at once.
  const deps = { access, callers, clock, random, shutdownSignal: AbortSignal.abort() };
  const pair = makeCertificate("localhost");
  const gateway = await serveGateway({
    port: 0,
    host: "127.0.0.1",
    pair,
    logger,
    allowedOrigins: ["https://app.example.com"],
    identify: (incoming) => access.user(credentialsOf(incoming)),
    routes(app) {
      app.server.on("listening", () => app.server.unref());
      addFunctionRoutes(app, { ...deps, router });
      addSessionRoutes(app, { ...deps, sessions: new SessionRelay(client, link) });
      addTaskRoutes(app, deps);
      // No time passes, so a long run would reach the default rate limits.
      const limits = { deliveriesPerSecond: 1e9, runsPerSecond: 1e9 };
      addWebhookRoute(app, { ...deps, monitor: new DeliveryMonitor({ clock, logger }), limits });
    },
    ...change,
  });
  return { gateway, client };
}

export function gatewayRequests(change: Partial<ServeGatewayOptions> = {}) {
  let started: ReturnType<typeof start> | undefined;
  return defineTarget({
    name: "gateway-requests",
    holds:
      "any request to the gateway is served or gets a 4xx with a Status; it is served only with a valid token, which reaches no handler",
    outcomes: ["served", "rejected", "unauthenticated"],
    inputs,
    sliceRuns: 150,
    async check({ method, path, query, authorization, headers, body }) {
      started ??= start(change);
      const { gateway, client } = await started;
      const payload = ["GET", "DELETE", "OPTIONS"].includes(method) ? undefined : body;
      const outgoing = request({
        host: "127.0.0.1",
        port: gateway.port,
        // The certificate expires during a long run.
        rejectUnauthorized: false,
        agent: false,
        method,
        path: `/${path}${query}`,
        headers: { ...headers, authorization },
      });
      const [response] = (await once(outgoing.end(payload), "response")) as [IncomingMessage];
      const responseBody = await text(response);
      outgoing.on("error", () => {}).destroy();
      for (const { metadata } of (await client.of(runs).list({ namespace })).items)
        if (!(metadata.name in stored)) await client.of(runs).delete(metadata);

      const { statusCode: code = 0 } = response;
      assert(!responseBody.includes(token), "the token reaches neither a handler nor a message");
      if (code < 300) {
        assert.equal(authorization, `Bearer ${token}`, "only a valid token is served");
        return "served";
      }

      assert(code >= 400 && code < 500, `status ${code}: ${responseBody}`);
      if (code === 431) return "rejected"; // by the HTTP parser, without a Status

      const { kind, reason, message } = JSON.parse(responseBody);
      assert.deepEqual([kind, reason], ["Status", response.headers[failureHeader]]);
      assert(typeof message === "string" && message !== "", "a rejection gives a reason");
      return code === 401 ? "unauthenticated" : "rejected";
    },
  });
}
