/** Gives the kubeconfig of a step's identity to the official Kubernetes clients. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import { expect, onTestFinished, test } from "vitest";
import { TokenIssuer, tokenLifetimeSeconds } from "#runtime/agent/identity/token-issuer.ts";
import { systemRandom } from "#system/adapters.ts";
import { cachedPython } from "#test/support/data-python.ts";
import { loopbackCertificate } from "#tls/certificate.ts";

const pythonProgram = `
import sys
from kubernetes import client, config
config.load_kube_config(sys.argv[1])
api = client.CoreV1Api()
for _ in range(3):
    api.list_namespaced_pod("default")
`;

const clients: Record<string, (kubeconfig: string) => Promise<void>> = {
  async JavaScript(kubeconfig) {
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig);
    const api = config.makeApiClient(CoreV1Api);
    for (let request = 0; request < 3; request++) await api.listNamespacedPod({ namespace: "default" });
  },
  async Python(kubeconfig) {
    const pins = join(import.meta.dirname, "../../integration/support/kubernetes-requirements.txt");
    const python = join(await cachedPython("kubernetes", pins, ["kubernetes"]), "python3");
    await promisify(execFile)(python, ["-c", pythonProgram, kubeconfig]);
  },
};

test.each(Object.entries(clients))(
  "the %s client keeps a token until it expires, and then uses the renewed token",
  { timeout: 300_000 },
  async (_, listThreeTimes) => {
    const directory = await mkdtemp(join(tmpdir(), "identity-"));
    onTestFinished(() => rm(directory, { recursive: true }));
    const certificate = loopbackCertificate(Date.now(), systemRandom);
    const received: unknown[] = [];
    const server = createServer(certificate, async (request, response) => {
      received.push(request.headers.authorization);
      await writeToken(`token-${received.length + 1}`, Date.now());
      response.setHeader("content-type", "application/json");
      response.end(JSON.stringify({ apiVersion: "v1", kind: "PodList", items: [] }));
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const issuer = new TokenIssuer(
      { serviceAccountName: "deployer" },
      {
        server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
        credentials: async () => ({ headers: {}, tls: { ca: certificate.cert } }),
        transport: { request: () => expect.unreachable() },
        namespace: "default",
        runtime: "bash",
      },
    );
    async function writeToken(token: string, requestedAt: number): Promise<void> {
      const files = await issuer.clientFiles(directory, token, requestedAt);
      for (const [name, text] of Object.entries({ ...files, token })) await writeFile(join(directory, name), text);
    }

    await writeToken("token-1", Date.now() - tokenLifetimeSeconds * 1000);
    await listThreeTimes(join(directory, "kubeconfig"));
    expect(received).toEqual(["Bearer token-1", "Bearer token-2", "Bearer token-2"]);
  },
);
