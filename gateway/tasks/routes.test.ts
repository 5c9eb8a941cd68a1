import Fastify from "fastify";
import { expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { type ApiHandler, memoryTransport } from "#kube/in-process-transport.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Callers } from "./callers.ts";
import { addTaskRoutes } from "./routes.ts";

test("a repeated submission finds its task even though that task has used up the quota", async () => {
  const deps = { clock: new VirtualClock(), random: seededRandom(1), shutdownSignal: new AbortController().signal };
  const api = createApiServer({ ...deps, crds: platformCrds() });
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  await createClient(memoryTransport(api, deps.clock))
    .of(runtimes)
    .create({ metadata: { name: "bash", namespace: "default" }, spec: { template } });
  let creations = 0;
  const withQuotaOfOne: ApiHandler = {
    watch: (request) => api.watch(request),
    async handle(request) {
      if (request.method === "POST" && ++creations > 1)
        throw new StatusError(failure(403, "Forbidden", "exceeded quota: runs"));
      return api.handle(request);
    },
  };
  const gateway = Fastify();
  gateway.addContentTypeParser("text/plain", { parseAs: "buffer" }, (_, body, done) => done(null, body));
  addTaskRoutes(gateway, {
    ...deps,
    callers: new Callers(() => memoryTransport(withQuotaOfOne, deps.clock), deps.clock),
  });
  const submit = (key: string) =>
    gateway.inject({
      method: "POST",
      url: "/v1/namespaces/default/tasks",
      headers: { authorization: "Bearer any", "content-type": "text/plain", "idempotency-key": key },
      body: JSON.stringify({ runtime: "bash", source: { inline: "true" } }),
    });
  const first = await submit("a");
  const again = await submit("a");
  expect([first.statusCode, again.statusCode, again.json().name]).toEqual([201, 200, first.json().name]);
  expect((await submit("b")).json().message).toContain("exceeded quota");
});
