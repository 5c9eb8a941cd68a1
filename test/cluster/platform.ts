/** Installs the platform in the test cluster with its chart, and provides helpers for using it. */

import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { afterEach, inject } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { New } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import type { Client } from "#kube/resource.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { apply, attempt, image, kubectl, until } from "./support.ts";

/** The release name and namespace, which `cluster:down` also uses. */
export const release = "kruntimes-test";
export const platformNamespace = "kruntimes-test";

export const usernameOf = (component: "scheduler" | "controller" | "webhook" | "run-extension-api") =>
  `system:serviceaccount:${platformNamespace}:${release}-${component}`;

export const small = { requests: { cpu: "10m", memory: "64Mi" }, limits: { memory: "512Mi" } };

/** Returns a hash of a folder's files. */
async function hashOf(folder: string, ...more: readonly string[]): Promise<string> {
  const hash = createHash("sha256");
  for (const text of more) hash.update(text);
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  for (const file of files.sort()) hash.update(file.slice(folder.length)).update(await readFile(file));
  return hash.digest("hex").slice(0, 12);
}

const root = join(import.meta.dirname, "../..");

/** The image tag never changes, so this hash signals a changed program to the Pods. */
const programVersion = () => hashOf(join(root, "dist/app"));

/** Returns the Helm values for the tests. */
export async function platformValues(): Promise<object> {
  const [repository, tag] = image("kruntimes").split(/:(?=[^/:]*$)/);
  const component = { resources: small, podAnnotations: { "kruntimes.io/program": await programVersion() } };
  return {
    image: { repository, tag, pullPolicy: "IfNotPresent" },
    scheduler: component,
    controller: component,
    webhook: component,
    runExtensionAPI: component,
    agent: { resources: small },
  };
}

/** Installs or upgrades the platform, and waits until it works. Does nothing if it is up to date. */
export async function installPlatform(
  change: object = {},
  { timeout = "3m", chart = "charts/kruntimes" } = {},
): Promise<void> {
  const labels = { "kruntimes.io/test": "true", "pod-security.kubernetes.io/enforce": "restricted" };
  await apply([{ apiVersion: "v1", kind: "Namespace", metadata: { name: platformNamespace, labels } }]);
  const values = JSON.stringify({ ...(await platformValues()), ...change });
  const wanted = `tests ${await hashOf(resolve(root, chart), values)}`;
  const args = ["upgrade", "--install", release, chart, "-n", platformNamespace, "--values", "-"];
  const options = ["--wait", "--timeout", timeout, "--description", wanted];
  for (let rounds = 0; rounds < 120; rounds++) {
    const { code, stdout } = await attempt("helm", ["status", release, "-n", platformNamespace, "-o", "json"]);
    const { status, description } = code === 0 ? JSON.parse(stdout).info : {};
    if (status === "deployed" && description === wanted) return logsAvailable();

    const done = await attempt("helm", [...args, ...options], { input: values });
    if (done.code === 0) return logsAvailable();
    // Another test file is installing it.
    if (!/another operation .* is in progress|release: already exists/.test(done.stderr)) throw new Error(done.stderr);

    await new Promise((resolve) => setTimeout(resolve, 1000));
  }

  throw new Error("another operation on the release is in progress, and does not end: helm history, helm rollback");
}

/** Waits for the APIService to become available, which Helm does not do. */
async function logsAvailable(): Promise<void> {
  await kubectl([
    "wait",
    "apiservice",
    "v1alpha1.logs.kruntimes.io",
    "v1alpha1.sessions.kruntimes.io",
    "v1alpha1.functions.kruntimes.io",
    "v1alpha1.uploads.kruntimes.io",
    "v1alpha1.results.kruntimes.io",
    "v1alpha1.artifacts.kruntimes.io",
    "--for=condition=Available",
    "--timeout=60s",
  ]);
}

export interface Identity {
  readonly user: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, string>>;
}

/** Returns a client that impersonates another user, which requires administrator permissions. */
export function clientAs({ user, groups = [], extra = {} }: Identity): Client {
  const access = loadClusterAccess({ file: inject("kubeconfig") });
  const headers: Record<string, string> = { "impersonate-user": user };
  for (const [key, value] of Object.entries(extra)) headers[`impersonate-extra-${encodeURIComponent(key)}`] = value;
  // A single header holds only one group here, and no test needs more.
  if (groups[0] !== undefined) headers["impersonate-group"] = groups[0];
  return createClient(
    httpTransport({
      server: access.server,
      credentials: async (renew) => {
        const own = await access.credentials(renew);
        return { ...own, headers: { ...own.headers, ...headers } };
      },
      clock: systemClock,
      random: systemRandom,
      logger: silentLogger,
    }),
  );
}

/** The identity of an agent in a Pod of the `bash` Runtime, as the API server derives it from a Pod-bound token. */
export const agentOf = (namespace: string, pod: { readonly name: string; readonly uid: string }) =>
  clientAs({
    user: `system:serviceaccount:${namespace}:runtime-bash`,
    groups: ["system:serviceaccounts"],
    extra: { "authentication.kubernetes.io/pod-name": pod.name, "authentication.kubernetes.io/pod-uid": pod.uid },
  });

/** Returns a client with only a bearer token, like someone who took the token from a Pod. */
export function clientWithToken(token: string): Client {
  const access = loadClusterAccess({ file: inject("kubeconfig") });
  return createClient(
    httpTransport({
      server: access.server,
      credentials: async (renew) => {
        const { tls } = await access.credentials(renew);
        return { headers: { authorization: `Bearer ${token}` }, tls: { ca: tls?.ca, servername: tls?.servername } };
      },
      clock: systemClock,
      random: systemRandom,
      logger: silentLogger,
    }),
  );
}

/** The schema leaves Pod specs open, and their type has only the fields that the rules read. */
export const podSpec = (spec: object) => spec as Runtime["spec"]["template"]["spec"];

/** Builds a Runtime with the built-in bash image. */
export function bashRuntime(namespace: string, change: Partial<Runtime["spec"]> = {}, name = "bash"): New<Runtime> {
  return {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Runtime",
    metadata: { name, namespace },
    spec: {
      replicas: 1,
      capacity: { resources: { runs: 4 } },
      template: {
        spec: podSpec({
          containers: [
            { name: "runtime", image: image("kruntimes-bash"), imagePullPolicy: "IfNotPresent", resources: small },
          ],
        }),
      },
      // Many tests check what happens to work whose files are lost with a Pod.
      saveWorkspaces: false,
      ...change,
    },
  };
}

export function bashRun(namespace: string, name: string, script: string, change: Partial<Run["spec"]> = {}): New<Run> {
  return {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Run",
    metadata: { name, namespace },
    spec: { runtime: "bash", source: { inline: script }, ...change },
  };
}

/** Creates a Runtime and waits until its Pods are ready. */
export async function readyRuntime(client: Client, runtime: New<Runtime>): Promise<readonly Pod[]> {
  await client.of(runtimes).create(runtime);
  return readyPods(client, runtime.metadata.namespace ?? "", runtime.metadata.name, runtime.spec.replicas ?? 1);
}

/** Waits until the given number of a Runtime's Pods are ready, and returns them. */
export async function readyPods(client: Client, namespace: string, name: string, replicas: number) {
  await until(client, runtimes, { namespace, name }, ({ status }) => status?.readyReplicas === replicas);
  return podsOf(client, namespace, name);
}

/** The Pods of a Runtime that are not being deleted. */
export async function podsOf(client: Client, namespace: string, runtime: string): Promise<readonly Pod[]> {
  const { items } = await client.of(pods).list({ namespace, labelSelector: `kruntimes.io/runtime=${runtime}` });
  return items.filter((pod) => pod.metadata.deletionTimestamp === undefined);
}

/** Shared by the whole file, because concurrent tests have no single current test. */
const unsuccessful: Promise<string>[] = [];

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") process.stderr.write((await Promise.all(unsuccessful.splice(0))).join(""));
});

/** Waits for a Run to finish in any phase. If a test fails, it shows the status and output of unsuccessful Runs. */
export async function finished(client: Client, { metadata }: New<Run>, ms?: number): Promise<Run> {
  const run = await until(client, runs, metadata, ({ status }) => status?.completionTime !== undefined, ms);
  if (run.status?.phase === "Succeeded") return run;

  // Read the log now, because the namespace is deleted when the test ends.
  const path = `/apis/logs.kruntimes.io/v1alpha1/namespaces/${metadata.namespace}/runs/${metadata.name}/log`;
  const output = client.transport.request({ method: "GET", path, timeoutMs: 5000 }).catch(String);
  unsuccessful.push(
    output.then(
      (printed) => `Run ${metadata.namespace}/${metadata.name}: ${JSON.stringify({ ...run.status, printed })}\n`,
    ),
  );
  return run;
}
