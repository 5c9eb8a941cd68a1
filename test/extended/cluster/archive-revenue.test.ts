/**
 * The database, the bucket, the packages and the repository are on this machine, so an external cluster may not reach
 * them.
 */
import { join } from "node:path";
import { inject, test } from "vitest";
import { secrets } from "#kube/builtin.ts";
import { turnOnArchive } from "#test/cluster/archive.ts";
import { bashRuntime, podSpec, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, image, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import {
  followRevenueExample,
  gitSecret,
  revenueRequirements,
  startRevenueRepository,
} from "#test/support/revenue-example.ts";
import { bucketSecret, bucketStore, startVersitygw } from "#test/support/s3/versitygw.ts";
import { PageShell, readTaskPage } from "#test/support/task-page.ts";
import { imagePythonVersion, startWheelServer } from "#test/support/wheel-server.ts";

test.runIf(ownCluster)(
  "a run of the revenue example keeps its code, from a folder and from Git, and its task page works",
  { timeout: 1_800_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const client = adminClient();
    const host = await nodeAddress();
    const bucket = stack.use(await startVersitygw(host));
    const wheels = stack.use(await startWheelServer(host, revenueRequirements, imagePythonVersion));
    const git = stack.use(await startRevenueRepository(host));
    await turnOnArchive(stack);

    const { name: namespace } = stack.use(await testNamespace("revenue"));
    await client.of(secrets).create(bucketSecret(namespace));
    await client.of(secrets).create(gitSecret(namespace, git));
    const artifactStore = bucketStore(bucket.endpoint);
    const container = { name: "runtime", image: image("kruntimes-python"), env: wheels.env };
    const template = { spec: podSpec({ containers: [container] }) };
    await readyRuntime(client, bashRuntime(namespace, { artifactStore }));
    await readyRuntime(
      client,
      bashRuntime(namespace, { artifactStore, template, secrets: ["git"], confinement: "BestEffort" }, "python"),
    );

    const kubectl = join(inject("programs"), "kubectl");
    const shell = stack.use(await PageShell.open({ kubectl }, { KUBECONFIG: inject("kubeconfig") }));
    await shell.run(`
      kubectl config view --raw --flatten > kubeconfig
      export KUBECONFIG=$PWD/kubeconfig
      kubectl config set-context --current --namespace=${namespace}
    `);
    const storeDirectory = join(bucket.folder, artifactStore.s3.prefix);
    await followRevenueExample({ client, namespace, storeDirectory, shell, git, wheels });

    await shell.run("kubectl delete kwf revenue");
    const withoutLocalCluster = { "export KUBECONFIG=$(krt local up --detach --runtimes python)": "true" };
    await shell.follow(await readTaskPage("python-project", withoutLocalCluster));
  },
);
