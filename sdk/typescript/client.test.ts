/** Tests what the shared methods do when the connection fails. The scenarios in test/clients cover their normal use. */
import { expect, test } from "vitest";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { type ApiRequest, TransportError } from "#kube/transport.ts";
import { systemClock as clock } from "#system/clock.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { retrying } from "./cluster/retrying.ts";
import { apiServerRoute } from "./cluster/route.ts";
import { millisecondsOf } from "./durations.ts";
import { taskClient } from "./tasks/client.ts";
import { workflowClient } from "./workflows/client.ts";

const namespace = "default";
const task = { runtime: "bash", script: "true" };
const workflow = { jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }] } } };

/** @param isLost whether the response to a request is lost after the request has taken effect */
async function start(isLost: (request: ApiRequest) => boolean = () => false, retryTimeoutMs = 60_000) {
  const random = seededRandom(1);
  const transport = memoryTransport(createApiServer({ clock, random, crds: platformCrds() }), clock);
  const admin = createClient(transport);
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  await admin.of(runtimes).create({ metadata: { name: "bash", namespace }, spec: { template } });
  const watching = Promise.withResolvers<void>();
  const closing = new AbortController();
  const flaky = createClient({
    ...transport,
    stream: <T>(request: ApiRequest) => transport.stream<T>(request).finally(watching.resolve),
    async request<T>(request: ApiRequest) {
      const response = await transport.request<T>(request);
      if (isLost(request)) throw new TransportError("the connection broke");
      return response;
    },
  });
  const once = { client: flaky, namespace, clock, random };
  const context = retrying(once, retryTimeoutMs, closing.signal);
  const route = apiServerRoute(context, once, { send: () => Promise.reject(new Error("there are no functions")) });
  const deps = { context, once, route };
  const client = { ...taskClient(deps), ...workflowClient(deps), close: () => closing.abort(new Error("closed")) };
  return { client, admin, watching: watching.promise };
}

test.each([undefined, "chosen"])("a lost response creates nothing twice, with the name %s", async (name) => {
  const { client, admin } = await start(({ method, path }) => method === "POST" && path.includes("kruntimes.io"));
  await client.submitTask(task, { name });
  const run = await client.submitWorkflow(workflow, { name });
  await client.suspendWorkflowRun(run.name, { wait: false });
  const lists = [admin.of(runs), admin.of(workflowRuns), admin.of(workflowActions)].map((resourceClient) =>
    resourceClient.list({ namespace }),
  );
  expect((await Promise.all(lists)).map(({ items }) => items.length)).toEqual([1, 1, 1]);
});

test("waiting for a task that is deleted fails with 404, as it does through the gateway", async () => {
  const { client, admin, watching } = await start();
  const { name } = await client.submitTask(task);
  const waiting = expect(client.waitForTask(name)).rejects.toMatchObject({ name: "StatusError", code: 404 });
  await watching;
  await admin.of(runs).delete({ name, namespace });
  await waiting;
});

test("a wait reports the last error when the retries are over", async () => {
  const { client } = await start(({ method, path }) => method === "GET" && path.includes("/workflowruns/"), 0);
  const { name } = await client.submitWorkflow(workflow);
  await expect(client.waitForWorkflowRun(name)).rejects.toThrow("the connection broke");
});

test("closing the client ends its retries", async () => {
  const { client } = await start(() => true);
  const listing = expect(client.listTasks()).rejects.toThrow("closed");
  client.close();
  await listing;
});

test.each([
  [{ script: "a", source: { inline: "b" } }, "script cannot be combined with source"],
  [{ args: ["a"], mode: { task: { args: ["b"] } } }, "args cannot be combined with mode.task.args"],
  [{ timeoutSeconds: 1, timeout: "1s" }, "timeoutSeconds cannot be combined with timeout"],
  [{ timeoutSeconds: Number.NaN }, "timeoutSeconds must be a number from 0"],
  [{ mode: { session: {} } }, "a session is not a task"],
])("a task with %j is rejected", async (fields, message) => {
  const { client } = await start();
  await expect(client.submitTask({ runtime: "bash", ...fields })).rejects.toThrow(message);
});

test("a duration in seconds is converted to exact milliseconds", () => {
  const options = [{ timeoutSeconds: 1.5 }, { timeoutSeconds: 4.03 }, {}];
  expect(options.map((one) => millisecondsOf(one, "timeout"))).toEqual([1500, 4030, undefined]);
});
