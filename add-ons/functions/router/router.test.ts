import type { ServerResponse } from "node:http";
import Fastify from "fastify";
import { expect, onTestFinished, test } from "vitest";
import { encodeStreamFrame, frameTypes, framingHeader } from "#api/functions/stream.ts";
import { runs } from "#api/resources.ts";
import { exposition } from "#process/registry.ts";
import { AccessControl } from "#serving/access/access.ts";
import { failureSender } from "#serving/failures.ts";
import { defaultLimits } from "#serving/limits.ts";
import { FunctionRoutingFixture, failing, namespace } from "#test/support/function-routing-fixture.ts";
import type { RouterDeps } from "./router.ts";
import { addFunctionRoutes } from "./routes.ts";

const autoscaling = { minReplicas: 0, maxReplicas: 2 };

async function serve(fixture: FunctionRoutingFixture, change: Partial<RouterDeps> = {}) {
  const { deps } = fixture;
  const router = await fixture.router(change);
  const server = Fastify({ forceCloseConnections: true });
  server.setErrorHandler(failureSender("the gateway", defaultLimits, deps.logger));
  server.addHook("onRequest", async (request) => {
    request.requester = { username: "ada" };
  });
  addFunctionRoutes(server, {
    ...deps,
    router,
    access: new AccessControl({ ...deps, transport: deps.client.transport }),
  });
  const root = `${await server.listen({ port: 0, host: "127.0.0.1" })}/v1/namespaces/${namespace}/functions`;
  onTestFinished(() => server.close());
  /** Returns the body of a successful response, or the code, reason and message of a failure. */
  async function call(name = "f", signal: AbortSignal | null = null): Promise<string> {
    const response = await fetch(`${root}/${name}/call`, { method: "POST", signal });
    if (!response.headers.has("kruntimes-failure")) return response.text();

    const { code, reason, message } = (await response.json()) as Record<string, string>;
    return `${code} ${reason}: ${message}`;
  }

  return { router, call, scrape: () => exposition(router.metrics.collect()) };
}

test("idle replicas take turns, and a busy replica is skipped until its response has ended", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ replicas: 2 });
  const held: ServerResponse[] = [];
  await fixture.run("slow", owner, (_, response) => held.push(response) && response.write("slow"));
  await fixture.run("fast", owner);
  const { call } = await serve(fixture);
  const first = [call(), call()];
  await Promise.race(first);
  await expect.poll(() => held.length).toBe(1);
  expect([await call(), await call(), await call()]).toEqual(["fast", "fast", "fast"]);
  held[0]?.end();
  expect((await Promise.all(first)).sort()).toEqual(["fast", "slow"]);
});

test.each([
  ["cannot be reached", "unreachable"],
  ["is shutting down", failing(409, "Finalizing")],
  ["is not on its Pod any more", failing(409, "Conflict")],
  ["is busy", failing(429, "TooManyCalls")],
] as const)("a call goes to another replica if the first one %s", async (_, agent) => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ replicas: 2 });
  await fixture.run("bad", owner, agent);
  await fixture.run("good", owner);
  const { call } = await serve(fixture);
  expect([await call(), await call(), await call()]).toEqual(["good", "good", "good"]);
});

test.each([
  [
    "the connection breaks",
    (_: unknown, response: ServerResponse) => void response.destroy(),
    "may or may not have started",
  ],
  ["the worker exits", failing(502, "WorkerLost"), "502 WorkerLost"],
  [
    "the handler responds with 409",
    (_: unknown, response: ServerResponse) => void response.writeHead(409).end("own"),
    "own",
  ],
])("a call that may have started is not repeated when %s", async (_, agent, expected) => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ replicas: 2 });
  await fixture.run("one", owner, agent);
  await fixture.run("other", owner, agent);
  const { call } = await serve(fixture);
  expect(await call()).toContain(expected);
  expect(fixture.received).toHaveLength(1);
});

test("a burst is rejected if all replicas are busy, and waits if the Function can grow", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ autoscaling });
  await fixture.run("one", owner, failing(429, "TooManyCalls"));
  const { call } = await serve(fixture);
  const waiting = call();
  await expect.poll(() => fixture.received.length).toBeGreaterThan(1);
  await fixture.run("two", owner, failing(429, "TooManyCalls"));
  expect(await waiting).toContain("429 TooManyCalls");
  expect(fixture.received).toContain("two");
});

test("calls at zero replicas are reported by each router, and continue when a replica is ready", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ autoscaling });
  const a = await serve(fixture);
  const b = await serve(fixture, { replica: "b" });
  const waiting = [a.call(), a.call(), b.call()];
  await expect.poll(() => fixture.demand(owner)).toBe(3);
  await fixture.run("new", owner);
  expect(await Promise.all(waiting)).toEqual(["new", "new", "new"]);
});

test("a caller that stops waiting is not sent to a replica", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const owner = await fixture.function({ autoscaling });
  const { call, scrape } = await serve(fixture);
  const leaving = new AbortController();
  const left = call("f", leaving.signal).catch(() => "left");
  await expect.poll(() => fixture.demand(owner)).toBe(1);
  leaving.abort();
  await expect.poll(scrape).toContain('calls_in_flight{function_namespace="team",function="f"} 0');
  await fixture.run("new", owner);
  expect([await left, await call(), fixture.received]).toEqual(["left", "new", ["new"]]);
});

test("neither a Run with copied labels nor a retiring replica gets a call, and the error explains the wait", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const unavailable = {
    type: "Available",
    status: "False",
    reason: "CrashLoop",
    message: "boom",
    lastTransitionTime: "",
  } as const;
  const owner = await fixture.function({}, { phase: "Failed", conditions: [unavailable] });
  await fixture.run("copy");
  await fixture.run("of-earlier", { ...owner, metadata: { ...owner.metadata, uid: "earlier" } });
  const { metadata } = await fixture.run("retiring", owner);
  await fixture.client.of(runs).patch(metadata, { spec: { termination: { mode: "Drain" } } });
  const { call } = await serve(fixture, { waitMs: 50 });
  expect(await call()).toBe(
    "503 NoReplicaReady: no replica of function f accepted the call within 50ms: CrashLoop (boom); the call did not start",
  );
  expect(fixture.received).toEqual([]);
});

test("a call waits for a loading replica until its callTimeout", async () => {
  const fixture = await FunctionRoutingFixture.start();
  const spec = { runtime: "python", mode: { function: { handler: "main.handle", callTimeout: "80ms" } } };
  await fixture.function({ template: { spec } }, { phase: "Deployed", replicas: 1 });
  expect(await (await serve(fixture, { waitMs: 1 })).call()).toContain("within 80ms: a replica is still loading");
});

test("a call to a Function that is scaled to 0 without autoscaling fails at once", async () => {
  const fixture = await FunctionRoutingFixture.start();
  await fixture.function({ replicas: 0 });
  expect(await (await serve(fixture)).call()).toContain("409 Conflict: function f is scaled to 0 replicas");
});

test("a Run keeps its calls when a Function has the same name, and hands them over when it ends", async () => {
  const fixture = await FunctionRoutingFixture.start();
  await fixture.run("replica", await fixture.function());
  let isEnding = false;
  const { metadata } = await fixture.run("f", undefined, (request, response) =>
    isEnding ? failing(409, "Finalizing")(request, response) : void response.end("plain"),
  );
  const { call } = await serve(fixture);
  expect(await call()).toBe("plain");
  isEnding = true;
  const racing = call();
  await expect.poll(() => fixture.received.length).toBeGreaterThan(1);
  await fixture.client.of(runs).patch(metadata, { spec: { termination: { mode: "Drain" } } });
  expect(await racing).toBe("replica");
});

test("the list has Functions at zero replicas and plain Runs, but no replicas", async () => {
  const fixture = await FunctionRoutingFixture.start();
  await fixture.run("replica", await fixture.function({ autoscaling }, { phase: "Deployed", deployedRevision: 1 }));
  await fixture.run("plain");
  const { endpoints } = await fixture.router();
  await expect.poll(() => endpoints.list(namespace).map(({ name }) => name)).toEqual(["f", "plain"]);
});

test("metrics count calls and errors only for functions that exist, and are added up across routers", async () => {
  const fixture = await FunctionRoutingFixture.start();
  await fixture.run("good");
  await fixture.run("bad", undefined, failing(500, "HandlerFailed"));
  const a = await serve(fixture);
  const b = await serve(fixture, { replica: "b" });
  await Promise.all([a.call("good"), a.call("bad"), a.call("bad"), a.call("made-up"), b.call("bad")]);
  await expect.poll(a.scrape).toContain('calls_total{function_namespace="team",function="bad",code="5xx"} 2');
  await expect.poll(a.scrape).toContain('duration_seconds_count{function_namespace="team",function="good"} 1');
  await expect
    .poll(b.scrape)
    .toContain('errors_total{function_namespace="team",function="bad",reason="HandlerFailed"} 1');
  expect(await a.scrape()).not.toContain("made-up");
  await b.router.metrics.close();
  expect(await a.router.metrics.summary(namespace, "bad")).toMatchObject({ calls: 3, errors: 3 });
  expect(await a.router.metrics.summary(namespace, "good")).toMatchObject({ calls: 1, errors: 0 });
});

test.each([
  ["a failure", '{"code":500,"reason":"HandlerFailed"}', 1],
  ["a success", "", 0],
])("a stream whose end frame reports %s is counted as that", async (_, status, errors) => {
  const fixture = await FunctionRoutingFixture.start();
  const lookalike = encodeStreamFrame(frameTypes.end, Buffer.from('{"reason":"Data"}'));
  const frames = [
    encodeStreamFrame(frameTypes.data, lookalike),
    encodeStreamFrame(frameTypes.end, Buffer.from(status)),
  ];
  await fixture.run("f", undefined, (_, response) => {
    response.writeHead(200, { [framingHeader]: "1" });
    for (const byte of Buffer.concat(frames)) response.write(Buffer.of(byte));
    response.end();
  });
  const { call, router, scrape } = await serve(fixture);
  await call();
  await expect.poll(() => router.metrics.summary(namespace, "f")).toMatchObject({ calls: 1, errors });
  expect((await scrape()).includes('reason="HandlerFailed"} 1')).toBe(errors === 1);
});

test("the number of series is limited", async () => {
  const { metrics } = await (await FunctionRoutingFixture.start()).router();
  for (let index = 0; index < 600; index++) metrics.begin(namespace, `f${index}`)(200, undefined);
  const lines = (await exposition(metrics.collect()))
    .split("\n")
    .filter((line) => line.startsWith("kruntimes_function_calls_total"));
  expect(lines).toHaveLength(501);
  expect(lines.at(-1)).toContain('function="_other",code="2xx"} 100');
});
