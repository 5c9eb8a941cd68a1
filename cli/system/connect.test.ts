import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { type Certificate, makeCertificate } from "#kube/testing/certificates.ts";
import type { ClusterSearchContext } from "#sdk/cluster/connection.ts";
import { systemConnect } from "./connect.ts";

const ca = makeCertificate("authority");
let directory: string;
let server: Server;
/** The only valid token. */
let token: string;
let searchContext: Pick<ClusterSearchContext, "env" | "home" | "tokenDirectory">;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "pod-"));
  token = "first";
  server = serve(makeCertificate("kubernetes", ca));
  await once(server.listen(0, "127.0.0.1"), "listening");
  searchContext = {
    env: {
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String((server.address() as AddressInfo).port),
    },
    home: directory,
    tokenDirectory: directory,
  };
  await writeFile(join(directory, "token"), "first\n");
  await writeFile(join(directory, "ca.crt"), ca.cert);
  await writeFile(join(directory, "namespace"), "team-a");
});
afterEach(async () => {
  server.closeAllConnections();
  server.close();
  await rm(directory, { recursive: true });
});

/** Starts an API server that returns an empty list of Runs to clients with the valid token. */
function serve({ cert, key }: Certificate): Server {
  return createServer({ cert, key }, (request, response) => {
    const isKnown = request.headers.authorization === `Bearer ${token}`;
    const body = isKnown
      ? { kind: "RunList", apiVersion: "kruntimes.io/v1alpha1", metadata: {}, items: [] }
      : { kind: "Status", apiVersion: "v1", status: "Failure", reason: "Unauthorized", code: 401, message: "no" };
    response.writeHead(isKnown ? 200 : 401, { "content-type": "application/json" });
    response.end(JSON.stringify(body));
  });
}

test("a kubeconfig with invalid YAML is reported with the position of the error", async () => {
  const file = join(directory, "broken");
  await writeFile(file, "a: [\n");
  await expect(systemConnect({ file }, searchContext)).rejects.toThrow(
    `the kubeconfig ${file} is not valid YAML: Flow sequence in block collection must be sufficiently indented and end with a ] at line 2, column 1`,
  );
});

test("in a Pod, it uses TLS, the Pod's namespace and the current service account token", async () => {
  const { client, namespace, close } = await systemConnect({}, searchContext);
  expect(namespace).toBe("team-a");
  expect((await client.of(runs).list({ namespace })).items).toEqual([]);
  token = "second";
  await writeFile(join(directory, "token"), "second\n");
  expect((await client.of(runs).list({ namespace })).items).toEqual([]);
  await close();
});

test("in a Pod, nothing is sent if the CA did not sign the server's certificate", async () => {
  await writeFile(join(directory, "ca.crt"), makeCertificate("another").cert);
  let requestCount = 0;
  server.on("request", () => requestCount++);
  const { client, close } = await systemConnect({}, searchContext);
  await expect(client.of(runs).list()).rejects.toThrow(/certificate/);
  expect(requestCount).toBe(0);
  await close();
});

test("in a Pod there is no context to choose", async () => {
  await expect(systemConnect({ context: "prod" }, searchContext)).rejects.toThrow(
    /context "prod" not found: this Pod has no kubeconfig/,
  );
});

test("a kubeconfig in the home directory takes precedence over the service account", async () => {
  await mkdir(join(directory, ".kube"));
  const config = {
    "current-context": "c",
    contexts: [{ name: "c", context: { cluster: "k", user: "u", namespace: "mine" } }],
    clusters: [{ name: "k", cluster: { server: "http://127.0.0.1:1" } }],
    users: [{ name: "u", user: { token: "t" } }],
  };
  await writeFile(join(directory, ".kube/config"), JSON.stringify(config));
  const { server: url, namespace, close } = await systemConnect({}, searchContext);
  expect({ url, namespace }).toEqual({ url: "http://127.0.0.1:1", namespace: "mine" });
  await close();
});

test("without any configuration, the error explains how to select a cluster", async () => {
  await expect(systemConnect({}, { ...searchContext, env: {} })).rejects.toThrow("no cluster is configured");
});
