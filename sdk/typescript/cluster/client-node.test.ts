import { KubeConfig, type User } from "@kubernetes/client-node";
import { expect, onTestFinished, test } from "vitest";
import { configMaps } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { FaultyServer, sendStatus } from "#kube/testing/faulty-server.ts";
import { type ConnectOptions, connect } from "./cluster.ts";

const ca = makeCertificate("ca");
const serving = makeCertificate("server", ca);
const identity = makeCertificate("client", ca);

/**
 * Starts a server that requires a client certificate, and returns a KubeConfig with the contexts `dev` and `prod` for
 * it.
 */
async function arrange(user: Partial<User>) {
  const server = await new FaultyServer({
    key: serving.key,
    cert: serving.cert,
    ca: ca.cert,
    requestCert: true,
  }).start();
  onTestFinished(() => server.stop());
  const certificate = { certData: btoa(identity.cert), keyData: btoa(identity.key) };
  const kubeconfig = new KubeConfig();
  kubeconfig.loadFromOptions({
    clusters: [{ name: "cluster", server: server.url, caData: btoa(ca.cert) }],
    users: [
      { name: "dev", ...certificate, ...user },
      { name: "prod", ...certificate, token: "prod" },
    ],
    contexts: ["dev", "prod"].map((name) => ({ name, cluster: "cluster", user: name, namespace: name })),
    currentContext: "dev",
  });
  return { server, kubeconfig, lastHeaders: () => server.received.at(-1)?.incoming.headers };
}

test.each([
  [{ token: "secret\n" }, { authorization: "Bearer secret" }],
  [{ username: "a", password: "b" }, { authorization: "Basic YTpi" }],
  [{ impersonateUser: "alice" }, { "impersonate-user": "alice" }],
])("connect uses the certificates of a KubeConfig and its user %j", async (user, headers) => {
  const { kubeconfig, lastHeaders } = await arrange(user);
  await using cluster = await connect({ kubeconfig });
  await cluster.of(configMaps).list({});
  expect(lastHeaders()).toMatchObject(headers);
  expect(cluster.namespace).toBe("dev");
});

test("a server without TLS gets no credentials from a KubeConfig", async () => {
  const server = await new FaultyServer().start();
  onTestFinished(() => server.stop());
  const kubeconfig = new KubeConfig();
  kubeconfig.loadFromClusterAndUser(
    { name: "proxy", server: server.url, skipTLSVerify: true },
    { name: "dev", token: "secret", impersonateUser: "alice" },
  );

  await using cluster = await connect({ kubeconfig });
  await cluster.of(configMaps).list({});

  const headers = server.received.at(-1)?.incoming.headers;
  expect(headers).toMatchObject({ "impersonate-user": "alice" });
  expect(headers).not.toHaveProperty("authorization");
});

test("a custom authenticator is called again after its token is rejected", async () => {
  const { server, kubeconfig, lastHeaders } = await arrange({});
  let calls = 0;
  kubeconfig.addAuthenticator({
    isAuthProvider: () => true,
    async applyAuthentication(_, options) {
      options.headers = { Authorization: `Bearer ${++calls}` };
    },
  });
  server.next(
    () => true,
    ({ response }) => sendStatus(response, 401, "Unauthorized"),
  );
  await using cluster = await connect({ kubeconfig });
  await cluster.of(configMaps).list({});
  expect(lastHeaders()?.authorization).toBe("Bearer 2");
});

test("the contexts of a client and of its KubeConfig are independent", async () => {
  const { kubeconfig, lastHeaders } = await arrange({ token: "dev" });
  await using prod = await connect({ kubeconfig, context: "prod" });
  await using dev = await connect({ kubeconfig });
  kubeconfig.setCurrentContext("prod");
  await dev.of(configMaps).list({});
  expect(lastHeaders()?.authorization).toBe("Bearer dev");
  kubeconfig.loadFromString("{}");
  await prod.of(configMaps).list({});
  expect(lastHeaders()?.authorization).toBe("Bearer prod");
});

const withoutCluster = new KubeConfig();
withoutCluster.addContext({ name: "dev", cluster: "missing", user: "dev" });

test.each<[string, ConnectOptions]>([
  ["has no current context", { kubeconfig: new KubeConfig() }],
  ["has no context prod; available contexts: dev", { kubeconfig: withoutCluster, context: "prod" }],
  ["context dev has no cluster", { kubeconfig: withoutCluster, context: "dev" }],
  ["must be a path, or a KubeConfig", { kubeconfig: JSON.parse("{}") }],
])("an unusable KubeConfig is rejected: %s", async (message, options) => {
  await expect(connect(options)).rejects.toMatchObject({
    name: "NoClusterError",
    message: expect.stringContaining(message),
  });
});
