/**
 * Follows the task pages that need Kubernetes. The guides uninstall the shared installation, so this file runs alone.
 * The test cluster has no Docker and no registry, so images from `npm run cluster:images` stand in for the images that
 * a reader pushes.
 */
import { join } from "node:path";
import { afterAll, beforeAll, inject, test } from "vitest";
import { bashRuntime, installPlatform, platformNamespace, readyRuntime, release } from "#test/cluster/platform.ts";
import { adminClient, apply, image, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { claimOf, ownCluster, volumeFor } from "#test/cluster/volumes.ts";
import { runBlockTest } from "#test/support/guides/blocks.ts";
import { kubernetesBlockTests } from "#test/support/guides/kubernetes.ts";
import { keys, startVersitygw } from "#test/support/s3/versitygw.ts";
import { PageShell, readTaskPage } from "#test/support/task-page.ts";

beforeAll(() => installPlatform());
afterAll(() => installPlatform());

const openShell = (env: Readonly<Record<string, string>> = {}) =>
  PageShell.open(
    { kubectl: join(inject("programs"), "kubectl"), helm: join(inject("programs"), "helm") },
    { KUBECONFIG: inject("kubeconfig"), ...env },
  );

test("task page own-image", { timeout: 300_000 }, async () => {
  await using namespace = await testNamespace("own-image");
  await using shell = await openShell();
  // Like the image on the page, the bash image is Debian with jq.
  const replacements = { "my-team": namespace.name, "registry.example.com/platform/tools:1": image("kruntimes-bash") };
  await shell.follow(await readTaskPage("own-image", replacements));
});

// The S3 server runs on this machine, which the Pods of an external cluster may not be able to reach.
test.runIf(ownCluster)("task page s3-artifacts", { timeout: 300_000 }, async () => {
  await using server = await startVersitygw(await nodeAddress());
  await using namespace = await testNamespace("s3-page");
  await using shell = await openShell(keys);
  const replacements = { "my-team": namespace.name, "https://s3.example.com": server.endpoint };
  await shell.follow(await readTaskPage("s3-artifacts", replacements));
});

test.each(["process-files", "batch-workflow"])("task page %s", { timeout: 600_000 }, async (name) => {
  await using ending = new AsyncDisposableStack();
  const namespace = ending.use(await testNamespace(name)).name;
  await apply([claimOf(namespace, "artifacts", ending.use(await volumeFor(namespace, "artifacts")))]);
  const artifactStore = { driver: "Filesystem" as const, filesystem: { volumeClaimName: "artifacts" } };
  await readyRuntime(adminClient(), bashRuntime(namespace, { artifactStore, replicas: 2 }));
  await using shell = await openShell();
  await shell.run(`
    kubectl config view --raw --flatten > kubeconfig
    export KUBECONFIG=$PWD/kubeconfig
    kubectl config set-context --current --namespace=${namespace}
  `);
  const replacements = { "export KUBECONFIG=$(krt local up --detach --runtimes bash)": "true" };
  await shell.follow(await readTaskPage(name, replacements));
});

test("the commands in the guides", { timeout: 600_000 }, async () => {
  await using namespace = await testNamespace("guides");
  await using shell = await openShell();
  await shell.writeFile("runtime.json", JSON.stringify(bashRuntime(namespace.name)));
  await shell.run(`kubectl -n ${namespace.name} apply -f runtime.json`);
  for (const blockTest of kubernetesBlockTests({ release, platformNamespace, namespace: namespace.name })) {
    await runBlockTest(shell, blockTest);
  }
});
