import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { stringify } from "yaml";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { FaultyServer, sendStatus } from "#kube/testing/faulty-server.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function directory() {
  const path = await mkdtemp(join(tmpdir(), "kubeconfig-"));
  cleanups.push(() => rm(path, { recursive: true }));
  return {
    path,
    write: async (name: string, text: string) => {
      await writeFile(join(path, name), text);
      return join(path, name);
    },
  };
}

function config(cluster: object, user: object, context: object = {}): string {
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "c", cluster }],
    users: [{ name: "u", user }],
    contexts: [{ name: "ctx", context: { cluster: "c", user: "u", ...context } }],
    "current-context": "ctx",
  });
}

async function serverWithTls() {
  const { key, cert } = makeCertificate("server");
  const server = await new FaultyServer({ key, cert }).start();
  cleanups.push(() => server.stop());
  return { server, cluster: { server: server.url, "insecure-skip-tls-verify": true } };
}

function connect(file: string, clock = new VirtualClock()) {
  const access = loadClusterAccess({ file });
  const transport = httpTransport({ ...access, clock, random: seededRandom(1), logger: silentLogger });
  cleanups.push(() => transport.close());
  return { access, maps: createClient(transport).of(configMaps) };
}

test("certificate and key files next to the kubeconfig can be replaced while it is in use", async () => {
  const ca = makeCertificate("authority");
  const serving = makeCertificate("server", ca);
  const server = await new FaultyServer({
    key: serving.key,
    cert: serving.cert,
    ca: ca.cert,
    requestCert: true,
    rejectUnauthorized: true,
  }).start();
  cleanups.push(() => server.stop());
  const peers: unknown[] = [];
  server.always(
    () => true,
    ({ incoming, serve }) => {
      peers.push((incoming.socket as import("node:tls").TLSSocket).getPeerCertificate().subject.CN);
      return serve();
    },
  );
  const { write } = await directory();
  const issue = async (name: string) => {
    const own = makeCertificate(name, ca);
    await write("client.crt", own.cert);
    await write("client.key", own.key);
  };

  await issue("first");
  await write("ca.crt", ca.cert);
  const file = await write(
    "config",
    config(
      { server: server.url, "certificate-authority": "ca.crt" },
      { "client-certificate": "client.crt", "client-key": "client.key" },
      { namespace: "team" },
    ),
  );
  const clock = new VirtualClock();
  const { access, maps } = connect(file, clock);
  expect(access.namespace).toBe("team");
  await maps.list();
  await issue("second");
  clock.advance(10_000);
  await maps.list();
  expect(peers).toEqual(["first", "second"]);
});

test("an exec plugin runs once for many calls, and again when its token is rejected", async () => {
  const { server, cluster } = await serverWithTls();
  let valid = "token-1";
  server.always(
    () => true,
    ({ incoming, response, serve }) =>
      incoming.headers.authorization === `Bearer ${valid}` ? serve() : sendStatus(response, 401, "Unauthorized"),
  );
  const { path, write } = await directory();
  await write("count", "");
  const plugin = await write(
    "plugin.cjs",
    `const fs = require("node:fs");
     const file = ${JSON.stringify(join(path, "count"))};
     fs.appendFileSync(file, "x");
     const token = "token-" + fs.readFileSync(file, "utf8").length;
     console.log(JSON.stringify({ apiVersion: "client.authentication.k8s.io/v1", kind: "ExecCredential", status: { token } }));`,
  );
  const exec = { apiVersion: "client.authentication.k8s.io/v1", command: process.execPath, args: [plugin] };
  const clock = new VirtualClock();
  const { maps } = connect(await write("config", config(cluster, { exec })), clock);
  await maps.list();
  clock.advance(60_000);
  await maps.list();
  valid = "token-2";
  await maps.list();
  expect(server.received.map(({ incoming }) => incoming.headers.authorization)).toEqual([
    "Bearer token-1",
    "Bearer token-1",
    "Bearer token-1",
    "Bearer token-2",
  ]);
});

test("a token file is reread as soon as its token is rejected", async () => {
  const { server, cluster } = await serverWithTls();
  let valid = "one";
  server.always(
    () => true,
    ({ incoming, response, serve }) =>
      incoming.headers.authorization === `Bearer ${valid}` ? serve() : sendStatus(response, 401, "Unauthorized"),
  );
  const { write } = await directory();
  const tokenFile = await write("token", "one\n");
  const user = { "auth-provider": { name: "tokenFile", config: { tokenFile } } };
  const { maps } = connect(await write("config", config(cluster, user)));
  await maps.list();
  await write("token", "two\n");
  valid = "two";
  await maps.list();
  expect(server.received).toHaveLength(3);
});

test.each([
  ["token", { token: "t" }, "Bearer t"],
  ["user and password", { username: "u", password: "p" }, `Basic ${Buffer.from("u:p").toString("base64")}`],
])("a %s in the kubeconfig", async (_, user, authorization) => {
  const { write } = await directory();
  const file = await write("config", config({ server: "https://example.test" }, user));
  const { credentials, namespace, server } = loadClusterAccess({ file });
  expect(await credentials(false)).toMatchObject({ headers: { authorization } });
  expect({ namespace, server }).toEqual({ namespace: "default", server: "https://example.test" });
});

test("a server without TLS gets no credentials", async () => {
  const { write } = await directory();
  const file = await write("config", config({ server: "http://example.test" }, { token: "t", as: "somebody" }));
  expect((await loadClusterAccess({ file }).credentials(false)).headers).toEqual({ "impersonate-user": "somebody" });
});

test("verification settings and impersonation are applied", async () => {
  const { write } = await directory();
  const cluster = { server: "https://example.test", "insecure-skip-tls-verify": true, "tls-server-name": "api" };
  const file = await write("config", config(cluster, { token: "t", as: "somebody" }));
  const { headers, tls } = await loadClusterAccess({ file }).credentials(false);
  expect(tls).toMatchObject({ rejectUnauthorized: false, servername: "api" });
  expect(headers).toMatchObject({ "impersonate-user": "somebody" });
});

test.each([
  ["a context that is not there", {}, { context: "other" }, "has no context other; available contexts: ctx"],
  ["a cluster that is not there", { cluster: "gone" }, {}, "context ctx does not specify a cluster"],
])("%s is rejected with advice", async (_, context, choice, message) => {
  const { write } = await directory();
  const file = await write("config", config({ server: "https://example.test" }, {}, context));
  expect(() => loadClusterAccess({ file, ...choice })).toThrow(message);
});

test.each([
  "null",
  "clusters: 5",
  "clusters: [null]",
  "contexts: [{name: ctx}]\ncurrent-context: ctx",
  "users: {}",
  "- a",
])("a file that is not a kubeconfig gets an error about the file: %j", async (text) => {
  const { write } = await directory();
  const file = await write("config", text);
  const error = expect.objectContaining({ name: "Error", message: expect.stringContaining("kubeconfig") });
  expect(() => loadClusterAccess({ file })).toThrow(error);
});

test("with several files, the first current-context and name win, and paths are relative to their file", async () => {
  const dev = await directory();
  const prod = await directory();
  await dev.write("token", "from dev");
  const first = await dev.write("config", config({ server: "https://dev.test" }, { tokenFile: "token" }));
  const second = await prod.write(
    "config",
    stringify({
      "current-context": "prod",
      clusters: [
        { name: "c", cluster: { server: "https://other.test", "tls-server-name": "other" } },
        { name: "p", cluster: { server: "https://prod.test" } },
      ],
      users: [{ name: "p", user: { token: "from prod" } }],
      contexts: [{ name: "prod", context: { cluster: "p", user: "p" } }],
    }),
  );
  const access = loadClusterAccess({ file: [first, second] });
  expect(access.server).toBe("https://dev.test");
  const { headers, tls } = await access.credentials(false);
  expect(headers).toEqual({ authorization: "Bearer from dev" });
  expect(tls?.servername).toBeUndefined();
  expect(loadClusterAccess({ file: [first, second], context: "prod" }).server).toBe("https://prod.test");
  expect(loadClusterAccess({ file: [second, first] }).server).toBe("https://prod.test");
});

test("a token file works with impersonation, including groups, uid and extra fields", async () => {
  const { write } = await directory();
  await write("token", "t\n");
  const user = {
    tokenFile: "token",
    as: "ann",
    "as-uid": "7",
    "as-groups": ["ops", "dev"],
    "as-user-extra": { "example.com/Scopes": ["a", "b"] },
  };
  const file = await write("config", config({ server: "https://example.test" }, user));
  expect((await loadClusterAccess({ file }).credentials(false)).headers).toEqual({
    authorization: "Bearer t",
    "impersonate-user": "ann",
    "impersonate-uid": "7",
    "impersonate-group": ["ops", "dev"],
    "impersonate-extra-example.com%2Fscopes": ["a", "b"],
  });
  const half = await write("half", config({ server: "https://example.test" }, { token: "t", "as-groups": ["ops"] }));
  expect(() => loadClusterAccess({ file: half })).toThrow("without the field as");
});

test("repeated headers arrive as repeated headers", async () => {
  const server = await new FaultyServer().start();
  cleanups.push(() => server.stop());
  const { write } = await directory();
  const user = { token: "t", as: "ann", "as-groups": ["ops", "dev"] };
  await connect(await write("config", config({ server: server.url }, user))).maps.list();
  expect(server.received[0]?.incoming.headersDistinct["impersonate-group"]).toEqual(["ops", "dev"]);
});

test("a context without a user uses its cluster's CA", async () => {
  const { write } = await directory();
  await write("ca.crt", "authority");
  const cluster = { server: "https://example.test", "certificate-authority": "ca.crt" };
  const file = await write("config", config(cluster, {}, { user: "" }));
  expect((await loadClusterAccess({ file }).credentials(false)).tls?.ca).toBe("authority");
});

test("a plugin receives the cluster information, and is resolved from its kubeconfig's directory", async () => {
  const { path, write } = await directory();
  const plugin = await write(
    "login",
    `#!${process.execPath}
     const { apiVersion, spec } = JSON.parse(process.env.KUBERNETES_EXEC_INFO);
     const token = [spec.interactive, spec.cluster.server, spec.cluster.config.audience, process.env.REGION].join(" ");
     console.log(JSON.stringify({ apiVersion, kind: "ExecCredential", status: { token } }));`,
  );
  await chmod(plugin, 0o755);
  const exec = {
    apiVersion: "client.authentication.k8s.io/v1",
    command: "./login",
    env: [{ name: "REGION", value: "north" }],
    provideClusterInfo: true,
    interactiveMode: "Never",
  };
  const extensions = [{ name: "client.authentication.k8s.io/exec", extension: { audience: "us" } }];
  const file = join(path, "config");
  await write("config", config({ server: "https://example.test", extensions }, { exec }));
  const { headers } = await loadClusterAccess({ file }).credentials(false);
  expect(headers).toEqual({ authorization: "Bearer false https://example.test us north" });
});

test("a plugin may take longer than a call, because it has a separate timeout", async () => {
  const server = await new FaultyServer().start();
  cleanups.push(() => server.stop());
  const clock = new VirtualClock();
  const transport = httpTransport({
    server: server.url,
    async credentials() {
      clock.advance(120_000);
      return { headers: {} };
    },
    clock,
    random: seededRandom(1),
    logger: silentLogger,
  });
  cleanups.push(() => transport.close());
  await createClient(transport).of(configMaps).list();
  expect(server.received).toHaveLength(1);
});

test.each([
  [
    "is missing",
    { command: "./missing", installHint: "Install it with: make login" },
    "was not found\nInstall it with: make login",
  ],
  ["fails", { command: "sh", args: ["-c", "exit 3"] }, "the credential plugin sh ended with exit code 3"],
  ["prints no credential", { command: "echo", args: ["hello"] }, "did not print an ExecCredential"],
])("a plugin that %s is named in the error", async (_, exec, message) => {
  const { write } = await directory();
  const user = { exec: { apiVersion: "client.authentication.k8s.io/v1", ...exec } };
  const file = await write("config", config({ server: "https://example.test" }, user));
  await expect(loadClusterAccess({ file }).credentials(false)).rejects.toThrow(message);
});

test("a kubeconfig written by PowerShell can be read", async () => {
  const file = join((await directory()).path, "config");
  await writeFile(file, `\uFEFF${config({ server: "https://cluster.invalid" }, {})}`, "utf16le");
  expect(loadClusterAccess({ file }).server).toBe("https://cluster.invalid");
});
