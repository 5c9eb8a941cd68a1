/** Installs kruntimes without a registry, as on kind. The later tests use that installation. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { script } from "#test/cluster/setup.ts";
import { apply, kubectl, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { root } from "#test/integration/support/krt.ts";
import { runBlockTest } from "#test/support/guides/blocks.ts";
import { PageShell, readTaskPage } from "#test/support/task-page.ts";

const argoWorkflows = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: workflows.argoproj.io }
spec:
  group: argoproj.io
  scope: Namespaced
  names: { kind: Workflow, plural: workflows, shortNames: [wf] }
  versions: [{ name: v1alpha1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]`;

describe.runIf(ownCluster)("a cluster without a registry", () => {
  let shell: PageShell;
  let namespace: string;

  beforeAll(async () => {
    shell = await PageShell.open({ kind: join(root, "test/cluster/kind-substitute.sh") }, {});
    await shell.run(script("install-cluster.sh", "prepare-single-node"));
    await shell.run(`ln -s '${root}'/{bin,scripts} .`);
    namespace = (await testNamespace("kind")).name;
  });

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    script("install-cluster.sh", "restore");
  });

  test("a missing cluster is reported before anything is built", async () => {
    const output = await shell.run("scripts/load-images.sh kind --cluster other $BUILD_FLAGS || echo exit $?");
    expect(output).toMatch(/could not find the kind cluster "other".*\nexit 1\n$/);
    expect(output).not.toContain("Building");
  });

  test("the page for kind installs kruntimes from image archives", { timeout: 2_400_000 }, async () => {
    const steps = await readTaskPage("kind", {
      "load-images.sh kind": "load-images.sh kind $BUILD_FLAGS",
      "kind-kind": '"$(kubectl config current-context)"',
      "my-team": namespace,
    });
    await shell.follow(steps);
  });

  test.each(["controller", "scheduler"])("a workflow succeeds with the %s of the checkout", async (component) => {
    await runBlockTest(shell, {
      page: "docs/development/run-from-checkout.md",
      contains: "--kubeconfig",
      replace: { "kruntimes-controller": `kruntimes-${component}` },
      script: (block) => `${block.trim()} &
        trap "kill $!; kubectl -n kruntimes scale deployment $deployment --replicas=1" EXIT
        kubectl -n kruntimes wait pods -l app.kubernetes.io/component=${component} --for=delete --timeout=2m
        timeout 200 krt -n ${namespace} workflow run -f examples/data-sharing/workflow.yaml --follow`,
      output: "...artifact verified",
    });
  });

  test("kwf selects kruntimes Workflows although Argo is installed", async () => {
    await apply(argoWorkflows);
    onTestFinished(async () => void (await kubectl(["delete", "crd", "workflows.argoproj.io"])));
    await kubectl(["wait", "crd/workflows.argoproj.io", "--for=condition=Established"]);
    const explain = (name: string) => shell.run(`kubectl explain ${name} --cache-dir "$(mktemp -d -p .)"`);
    await expect.poll(() => explain("workflows"), { timeout: 60_000 }).toMatch(/^GROUP: +argoproj\.io$/m);
    expect(await explain("kwf")).toMatch(/^GROUP: +kruntimes\.io$/m);
  });
});
