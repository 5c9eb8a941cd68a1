/** Directories, clusters and connections for a benchmark. They last until `cleanup` is disposed. */
import { execFile } from "node:child_process";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { namespaces } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { type Connection, currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { programOf } from "#test/integration/support/entry.ts";

export const tempDirectory = async (cleanup: AsyncDisposableStack): Promise<string> =>
  cleanup.use(await mkdtempDisposable(join(tmpdir(), "krt-bench-"))).path;

/** @param flags additional flags for `krt local up` */
export async function startLocalCluster(cleanup: AsyncDisposableStack, ...flags: string[]) {
  const state = await tempDirectory(cleanup);
  const local = (...args: string[]) =>
    promisify(execFile)(process.execPath, [programOf("krt"), "local", ...args, "--state-dir", state]);
  const started = local("up", "--detach", ...flags);
  // An interruption during the start must also stop the cluster.
  cleanup.defer(async () => void (await Promise.allSettled([started]).then(() => local("down"))));
  await started;
  return { state, kubeconfig: join(state, "kubeconfig") };
}

/** @param kubeconfig defaults to the current kubeconfig */
export const connectTo = (cleanup: AsyncDisposableStack, kubeconfig?: string): Connection =>
  cleanup.adopt(openConnection({ kubeconfig }, currentSearchContext()), ({ close }) => close());

/** @param cleanup omit it if the whole cluster is about to be deleted */
export async function createNamespace(client: Client, name: string, cleanup?: AsyncDisposableStack): Promise<void> {
  await client.of(namespaces).create({ metadata: { name, labels: { "kruntimes.io/test": "true" } } });
  cleanup?.defer(async () => void (await client.of(namespaces).delete({ name })));
}

export const isServing = async (url: string): Promise<boolean> =>
  (await fetch(`${url}/readyz`).catch(() => undefined))?.ok === true;
