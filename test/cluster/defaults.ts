/** Provides the Runtime that a new installation gets, so that tests run with autoscaling, stored logs and saved workspaces. */

import { parseAllDocuments } from "yaml";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { New } from "#api/meta.ts";
import { firstInstallationValues } from "#test/support/first-installation.ts";
import { bashRuntime } from "./platform.ts";
import { apply, helm, type TestNamespace, testNamespace } from "./support.ts";
import { claimOf, volumeFor } from "./volumes.ts";

const chart = "charts/kruntimes-runtimes";

/** Creates a {@link testNamespace} with the claim that a {@link defaultRuntime} uses as its store. */
export async function namespaceWithStore(purpose: string): Promise<TestNamespace> {
  await using cleanup = new AsyncDisposableStack();
  const namespace = await testNamespace(purpose);
  const volume = await volumeFor(namespace.name, "artifacts");
  cleanup.use(volume);
  cleanup.use(namespace);
  await apply([claimOf(namespace.name, "artifacts", volume)]);

  const owned = cleanup.move();
  return { name: namespace.name, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

let rendered: Promise<Runtime["spec"]> | undefined;

async function renderSpec(): Promise<Runtime["spec"]> {
  const args = ["template", "runtimes", chart, "--kube-version=1.32.0", "--values", "-"];
  // Tests provide a volume, because the included store would cost each of them another Pod.
  const artifacts = { enabled: true, ...firstInstallationValues().artifacts };
  const manifests = await helm(args, { input: JSON.stringify({ artifacts }) });
  const objects = parseAllDocuments(manifests).map((document) => document.toJS() as Runtime | null);
  const runtime = objects.find((object) => object?.kind === "Runtime" && object.metadata.name === "bash");
  if (!runtime) throw new Error(`${chart} has no Runtime "bash"`);
  return runtime.spec;
}

/** Builds the chart's `bash` Runtime for a {@link namespaceWithStore}, with the test image and small requests. */
export async function defaultRuntime(
  namespace: string,
  change: Partial<Runtime["spec"]> = {},
  name = "bash",
): Promise<New<Runtime>> {
  rendered ??= renderSpec();
  const { template: _, ...defaults } = await rendered;
  return bashRuntime(namespace, { ...defaults, ...change }, name);
}
