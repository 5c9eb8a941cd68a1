/** Shared helpers for the tests in this folder: cluster clients and programs, dedicated namespaces, and waiting. */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { text } from "node:stream/consumers";
import { inject } from "vitest";
import type { KubeObject, New } from "#api/meta.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import type { Client, ObjectRef, ResourceType } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";

/** Returns a client with the kubeconfig's administrator permissions. */
export function adminClient(): Client {
  const { server, credentials } = loadClusterAccess({ file: inject("kubeconfig") });
  return createClient(
    httpTransport({ server, credentials, clock: systemClock, random: systemRandom, logger: silentLogger }),
  );
}

/**
 * Returns an image that `npm run cluster:images` builds. With `imagePullPolicy: IfNotPresent`, this machine's cluster
 * never pulls it.
 */
export function image(name: "kruntimes" | "kruntimes-bash" | "kruntimes-python" | "kruntimes-ci"): string {
  return `${inject("imagePrefix")}/${name}:test`;
}

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs kubectl or helm against the cluster and returns the result. */
export async function attempt(
  program: "kubectl" | "helm",
  args: readonly string[],
  options: ProgramOptions = {},
): Promise<Outcome> {
  const child = spawn(`${inject("programs")}/${program}`, args, {
    env: { ...process.env, ...options.env, KUBECONFIG: inject("kubeconfig") },
    stdio: ["pipe", "pipe", "pipe"],
  });
  child.stdin.on("error", () => {}); // the process may exit without reading its input
  child.stdin.end(options.input ?? "");
  const exit = new Promise<number>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve(code ?? 1));
  });
  const [stdout, stderr, code] = await Promise.all([text(child.stdout), text(child.stderr), exit]);
  return { code, stdout, stderr };
}

/**
 * Runs kubectl and returns its output.
 * @throws Error with kubectl's message if it fails
 */
export const kubectl = (args: readonly string[], options?: ProgramOptions) => succeed("kubectl", args, options);

/**
 * Runs helm and returns its output.
 * @throws Error with helm's message if it fails
 */
export const helm = (args: readonly string[], options?: ProgramOptions) => succeed("helm", args, options);

async function succeed(program: "kubectl" | "helm", args: readonly string[], options?: ProgramOptions) {
  const { code, stdout, stderr } = await attempt(program, args, options);
  if (code !== 0) throw new Error(`${program} ${args.join(" ")} failed (${code}):\n${stderr}${stdout}`);
  return stdout;
}

/** Applies objects or the text of a manifest, as a user would. */
export function apply(what: string | readonly New<KubeObject>[], namespace?: string): Promise<string> {
  // kubectl 1.32 does not accept `---` between JSON documents.
  const input = typeof what === "string" ? what : what.map((object) => JSON.stringify(object)).join("\n");
  return kubectl(["apply", "-f", "-", ...(namespace === undefined ? [] : ["--namespace", namespace])], { input });
}

export interface TestNamespace extends AsyncDisposable {
  readonly name: string;
}

/** Marks the objects that `cluster:down` removes from an external cluster. */
const testLabel = { "kruntimes.io/test": "true" };

/**
 * Creates a dedicated namespace for a test, and deletes it in the background afterwards. Pod Security defaults to
 * `restricted`.
 */
export async function testNamespace(purpose: string, labels: Readonly<Record<string, string>> = {}) {
  const name = `kruntimes-test-${purpose}-${randomBytes(3).toString("hex")}`;
  await apply([
    {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name, labels: { ...testLabel, "pod-security.kubernetes.io/enforce": "restricted", ...labels } },
    },
  ]);
  const namespace: TestNamespace = {
    name,
    async [Symbol.asyncDispose]() {
      await kubectl(["delete", "namespace", name, "--wait=false", "--ignore-not-found"]);
    },
  };
  return namespace;
}

/**
 * Resolves with the object once it exists and satisfies `holds`; driven by a watch.
 * @throws Error with its last state after `ms` milliseconds
 */
export async function until<T extends KubeObject>(
  client: Client,
  resource: ResourceType<T>,
  ref: ObjectRef,
  holds: (object: T) => boolean,
  ms = 120_000,
): Promise<T> {
  const signal = AbortSignal.timeout(ms);
  let last: T | undefined;
  // The API server may close a watch at any time, so start a new one when it ends.
  while (!signal.aborted) {
    try {
      const fieldSelector = `metadata.name=${ref.name}`;
      for await (const event of await client.of(resource).watch({ namespace: ref.namespace, fieldSelector, signal })) {
        if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;

        last = event.object;
        if (holds(last)) return last;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  throw new Error(
    `${resource.kind} ${ref.name} did not get there in ${ms} ms; its last state: ${JSON.stringify(last)}`,
  );
}

/** Waits until the object is deleted. */
export async function untilDeleted<T extends KubeObject>(
  client: Client,
  resource: ResourceType<T>,
  ref: ObjectRef,
  ms = 120_000,
): Promise<void> {
  const end = performance.now() + ms;
  for (;;) {
    const found = await client
      .of(resource)
      .get(ref)
      .catch((error: unknown) => {
        if (isNotFound(error)) return undefined;
        throw error;
      });
    if (found === undefined) return;
    if (performance.now() > end)
      throw new Error(`${resource.kind} ${ref.name} is still there: ${JSON.stringify(found)}`);

    await new Promise((done) => setTimeout(done, 100));
  }
}

/** The address at which Pods reach this machine when it is the node. */
export const nodeAddress = () =>
  kubectl(["get", "nodes", "-o", 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}']);
