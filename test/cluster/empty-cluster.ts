import { join } from "node:path";
import { inject } from "vitest";
import { PageShell } from "#test/support/task-page.ts";
import { script } from "./setup.ts";
import { kubectl } from "./support.ts";

/**
 * Removes kruntimes from the single node, adds a default StorageClass, and opens an operator's terminal. `$REGISTRY`
 * has all images with the tag `$TAG`, except for the image of the Runtime `node`.
 */
export async function openEmptyCluster(): Promise<PageShell> {
  script("install-cluster.sh", "prepare-single-node");
  script("install-cluster.sh", "store-image");
  await kubectl(["wait", "--for=delete", "namespace/kruntimes", "--timeout=5m"]);

  const programs = { kubectl: join(inject("programs"), "kubectl"), helm: join(inject("programs"), "helm") };
  return PageShell.open(programs, { KUBECONFIG: inject("kubeconfig"), REGISTRY: "localhost", TAG: "test" });
}
