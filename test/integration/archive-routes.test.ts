import { Agent, request } from "undici";
import { expect, test } from "vitest";
import { createApiServer } from "#apiserver/index.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { archiveRecord } from "#archive/testing/records.ts";
import { createClient } from "#clients/client.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { addArchiveRoutes } from "#extension-api/archive/routes.ts";
import { serveApi } from "#extension-api/server/https-server.ts";
import { configMaps, namespaces } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { frontProxy, requestHeaders } from "#test/support/extension-server.ts";

test("the Archive API honors DeleteOptions, and shows a terminating namespace as empty without the database", async () => {
  await using cleanup = new AsyncDisposableStack();
  const api = cleanup.adopt(createApiServer({ crds: [], clock, random }), (started) => started.close());
  const client = createClient(memoryTransport(api, clock));
  const archive = sqliteArchive(":memory:");
  const reader = new ArchiveReader(archive, { client, clock, random, logger });
  const pair = makeCertificate("localhost");
  const server = await serveApi({
    port: 0,
    pair,
    requestHeaders,
    logger,
    onResponse() {},
    routes: (app) => addArchiveRoutes(app, reader, clock),
  });
  cleanup.defer(() => server.close());
  const dispatcher = cleanup.adopt(
    new Agent({ connect: { ca: pair.cert, cert: frontProxy.cert, key: frontProxy.key } }),
    (agent) => agent.close(),
  );
  const send = (method: "GET" | "DELETE", path: string, body = "") => {
    const url = `https://localhost:${server.port}/apis/archive.kruntimes.io/v1alpha1${path}`;
    const headers = { "x-remote-user": "ada", "content-type": "application/json" };
    return request(url, { method, headers, body, dispatcher });
  };

  const fetchBody = async (...args: Parameters<typeof send>) => (await send(...args)).body.json();
  const { metadata } = await client.of(namespaces).create({ metadata: { name: "team" } });
  await archive.put(metadata.uid, archiveRecord("a"));
  const runs = "/namespaces/team/archivedworkflowruns";

  expect(await fetchBody("DELETE", runs, "{}")).toMatchObject({ code: 405 });
  expect(await fetchBody("DELETE", `${runs}/a`, "{")).toMatchObject({ code: 400 });
  expect(await fetchBody("DELETE", `${runs}/a`, '{"preconditions":{"uid":"other"}}')).toMatchObject({ code: 409 });
  expect(await fetchBody("DELETE", `${runs}/a`, '{"dryRun":["All"]}')).toMatchObject({ status: "Success" });
  expect(await fetchBody("GET", `${runs}?continue=nonsense`)).toMatchObject({ code: 400 });
  expect(await fetchBody("GET", runs)).toMatchObject({ items: [{ metadata: { name: "a" } }] });
  expect(await fetchBody("DELETE", `${runs}/a`)).toMatchObject({ status: "Success" });

  const warningOf = async (query: string) => {
    const { headers, body } = await send("GET", runs + query);
    await body.text();
    return headers.warning;
  };

  expect(await warningOf("")).toBeUndefined();
  for (let n = 0; n <= 500; n++) await archive.put(metadata.uid, archiveRecord(`run-${n}`));
  expect(await warningOf("")).toMatch(/^299 - "the list is incomplete/);
  expect(await warningOf("?limit=1")).toBeUndefined();

  await archive.close();
  expect(await fetchBody("GET", runs)).toMatchObject({ code: 503 });
  expect(await fetchBody("GET", "")).toMatchObject({ kind: "APIResourceList" });
  await client.of(configMaps).create({ metadata: { name: "a", namespace: "team", finalizers: ["example.com/hold"] } });
  await client.of(namespaces).delete(metadata);
  expect(await fetchBody("GET", runs)).toMatchObject({ items: [] });
});
