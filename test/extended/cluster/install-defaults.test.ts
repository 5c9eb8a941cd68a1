/** Installs both charts with no value except the images, and uninstalls them while they are in use. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openEmptyCluster } from "#test/cluster/empty-cluster.ts";
import { script } from "#test/cluster/setup.ts";
import { apply, helm, kubectl, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { runBlockTest, runnableBlocksOf } from "#test/support/guides/blocks.ts";
import { startLiveWork } from "#test/support/live-work.ts";
import type { PageShell } from "#test/support/task-page.ts";

const page = "docs/operations/installation.md";
const polling = { timeout: 180_000, interval: 1000 };

let shell: PageShell;
let namespace: string;

describe.runIf(ownCluster)("the default values", () => {
  beforeAll(async () => {
    shell = await openEmptyCluster();
    namespace = (await testNamespace("defaults")).name;
  });

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    script("install-cluster.sh", "restore");
  });

  test("two helm install commands run the specification's workflow on a confined Runtime", async () => {
    await runBlockTest(shell, {
      page,
      contains: "helm test",
      replace: { "my-team": namespace },
      output: "...artifact verified",
    });

    const values = await helm(["get", "values", "runtimes", "-n", namespace, "-o", "json"]);
    expect(JSON.parse(values)).toEqual({ imageRegistry: "localhost", imageTag: "test" });
    const confined = 'jsonpath={.status.conditions[?(@.type=="Confined")].reason}';
    await expect
      .poll(() => kubectl(["get", "runtime/bash", "-n", namespace, "-o", confined]), polling)
      .toMatch(/^(Partly)?Confined$/);
  });

  test("the uninstallation finishes while work of every kind is in progress", async () => {
    await startLiveWork(namespace);
    const jobs = { tick: { "runs-on": "bash", steps: [{ run: "true" }] } };
    const objects = [
      { kind: "PersistentWorkspace", metadata: { name: "own" }, spec: { runtime: "bash" } },
      { kind: "Workflow", metadata: { name: "often" }, spec: { on: { schedule: [{ cron: "* * * * *" }] }, jobs } },
    ];
    await apply(
      objects.map((object) => ({ apiVersion: "kruntimes.io/v1alpha1", ...object })),
      namespace,
    );
    await kubectl(["wait", "persistentworkspace/own", "-n", namespace, "--for=jsonpath={.status.phase}=Bound"]);
    const finalizers = await kubectl(["get", "kruntimes", "-n", namespace, "-o", "jsonpath={..finalizers}"]);
    expect(finalizers).toMatch(/drain-replicas.*persistent-workspace-cleanup/);

    const block = (await runnableBlocksOf(page)).find((each) => each.includes("kubectl delete crd")) ?? "";
    const notes = await helm(["get", "notes", "kruntimes", "-n", "kruntimes"]);
    for (const command of block.trim().split("\n")) expect(notes).toContain(command);
    await runBlockTest(shell, { page, contains: "kubectl delete crd", replace: { "my-team": namespace } });

    const clusterKinds =
      "crd,apiservices,clusterroles,clusterrolebindings,flowschemas,validatingadmissionpolicies,validatingwebhookconfigurations,mutatingwebhookconfigurations";
    await expect.poll(() => kubectl(["get", clusterKinds, "-o", "name"]), polling).not.toContain("kruntimes");
    const kinds = "all,pdb,pvc,secrets,networkpolicies,leases";
    await expect
      .poll(() => kubectl(["get", kinds, "-n", namespace, "-o", "name"]), polling)
      .toBe("pod/runtimes-test\npersistentvolumeclaim/store-runtimes\n");
    await kubectl(["delete", "namespace", namespace, "kruntimes", "--timeout=3m"]);
  });
});
