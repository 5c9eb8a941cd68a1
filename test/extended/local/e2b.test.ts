/** Programs that use E2B's published SDKs, over TLS and with host names as on Kubernetes. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { encodeE2bKey } from "#api/gateway/e2b.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { e2bPython } from "#test/e2b/python.ts";
import { ca, startReplica, wildcard } from "#test/e2b/replica.ts";
import { domain, openTunnel } from "#test/e2b/tunnel.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { dataPython } from "#test/support/data-python.ts";

const cleanup = new AsyncDisposableStack();
let cluster: TestCluster;
let python = "";
let env: Record<string, string> = {};

beforeAll(async () => {
  python = join(await e2bPython(), "python3");
  // smolagents sends IPython syntax and imports NumPy, so the sandboxes need the packages of the data image.
  vi.stubEnv("PATH", `${await dataPython()}:${process.env.PATH}`);
  cleanup.defer(() => void vi.unstubAllEnvs());
  cluster = cleanup.adopt(await TestCluster.start(), (started) => started.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({}, "python"));
  const { port } = cleanup.use(await startReplica(cluster, { pair: wildcard }));
  const caFile = join(cluster.directory, "e2b-ca.pem");
  await writeFile(caFile, ca.cert);
  env = {
    ...cleanup.use(await openTunnel(port)).variables,
    E2B_DOMAIN: domain,
    E2B_API_KEY: encodeE2bKey({ namespace, token: await cluster.token() }),
    SSL_CERT_FILE: caFile,
    NODE_EXTRA_CA_CERTS: caFile,
  };
}, 600_000);
afterAll(() => cleanup.disposeAsync());

async function run(program: string, file: string, more: Record<string, string> = {}): Promise<string> {
  const path = join(import.meta.dirname, "../../e2b", file);
  return (await promisify(execFile)(program, [path], { env: { ...env, ...more } })).stdout;
}

test("a Python program runs commands and code, and reaches files and ports by their host names", async () => {
  expect(await run(python, "program.py")).toBe("passed\n");
});

test("a JavaScript program works with a domain that has a port", async () => {
  const base = (port: number) => new URL(`https://${domain}:${port}`);
  await using replica = await startReplica(cluster, { pair: wildcard, base });
  const variables = { E2B_DOMAIN: base(replica.port).host, NODE_USE_ENV_PROXY: "0" };
  expect(await run(process.execPath, "program.mjs", variables)).toBe("passed\n");
});

test("a smolagents agent keeps its variables between the steps that it runs in a sandbox", async () => {
  expect(await run(python, "agent.py", { HF_HUB_OFFLINE: "1" })).toMatch(/^90 in default-[0-9a-f]{20}$/m);
});
