import { expect, onTestFinished, test } from "vitest";
import { aggregatedCallPath, functionMetricsPath } from "#api/functions/api.ts";
import { ExtensionServer, requestHeaders } from "#test/support/extension-server.ts";
import { type FakeAgent, FunctionRoutingFixture, namespace } from "#test/support/function-routing-fixture.ts";
import { functionApi } from "./routes.ts";

const config = { ...requestHeaders, uid: ["my-uid"], extraPrefix: ["my-extra-"] };
const path = aggregatedCallPath(namespace, "f");

async function serve(agent?: FakeAgent) {
  const fixture = await FunctionRoutingFixture.start();
  await fixture.run("replica", await fixture.function(), agent);
  const router = await fixture.router();
  const api = new ExtensionServer();
  const routes = functionApi({
    ...fixture.deps,
    router,
    requesterOf: ({ caller: { user, ...identity } }) => ({ username: user, ...identity }),
    requestHeaders: () => config,
  });
  await api.start({ service: undefined as never }, config, (app) => void app.register(routes));
  onTestFinished(() => api.stop());
  return { fixture, api };
}

test("a call requires the verb call on the Run that has the Function's name", async () => {
  const { fixture, api } = await serve();
  const denied = await api.send(path, { method: "POST", headers: { "x-remote-user": "bob", "x-remote-group": "g" } });
  expect([denied.code, denied.headers["kruntimes-failure"]]).toEqual([403, "Forbidden"]);
  const resourceAttributes = { verb: "call", group: "kruntimes.io", resource: "runs", namespace, name: "f" };
  expect(fixture.reviews).toMatchObject([{ user: "bob", groups: ["g"], resourceAttributes }]);
  expect(await api.send(path, { method: "POST", client: undefined })).toMatchObject({ code: 401 });
  expect(fixture.received).toEqual([]);
  expect(await api.send(path, { method: "POST" })).toMatchObject({ code: 200, body: "replica" });
  const metrics = async () => JSON.parse((await api.send(functionMetricsPath(namespace, "f"))).body);
  await expect.poll(metrics).toMatchObject({ calls: 1, errors: 0 });
});

test("a handler gets its path and the caller's own headers, but nothing that identifies the caller to Kubernetes", async () => {
  const { api } = await serve(({ url, headers }, response) => response.end(JSON.stringify({ url, headers })));
  const secret = [
    "authorization",
    "cookie",
    "x-remote-group",
    "my-uid",
    "my-extra-scopes",
    "impersonate-user",
    "audit-id",
  ];
  const headers = {
    ...Object.fromEntries(secret.map((name) => [name, "secret"])),
    "x-remote-user": "ada",
    "x-mine": "a",
  };
  const { body } = await api.send(path.replace(/call$/, "http/a/b?c=1"), { headers });
  expect(JSON.parse(body)).toMatchObject({
    url: expect.stringMatching(/\/http\/a\/b\?c=1$/),
    headers: { "x-mine": "a" },
  });
  expect(body).not.toMatch(/secret|"ada"/);
});

test("a response cannot redirect, set cookies, or run as a page of the API server", async () => {
  const dropped = [
    "set-cookie",
    "refresh",
    "link",
    "warning",
    "www-authenticate",
    "alt-svc",
    "clear-site-data",
    "access-control-allow-origin",
    "x-kubernetes-pf-flowschema-uid",
  ];
  const { api } = await serve((_, response) => {
    for (const name of [...dropped, "location", "content-security-policy", "x-content-type-options", "x-mine"]) {
      response.setHeader(name, "given");
    }

    response.writeHead(307, { "content-type": "text/html" }).end("<script></script>");
  });
  const { headers } = await api.send(path, { method: "POST" });
  expect([...dropped, "location"].filter((name) => name in headers)).toEqual([]);
  expect(headers).toMatchObject({
    "kruntimes-location": "given",
    "x-mine": "given",
    "content-type": "text/HTML",
    "x-content-type-options": "nosniff",
    "content-security-policy": expect.stringMatching(/^sandbox;/),
  });
});
