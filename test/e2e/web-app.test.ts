/**
 * Follows the task page about web applications. The shared installation has no gateway, so the page's HTTPS section is
 * skipped.
 */
import { join } from "node:path";
import { inject, test } from "vitest";
import { bashRuntime, installPlatform, podSpec, readyRuntime, small } from "#test/cluster/platform.ts";
import { adminClient, apply, image, testNamespace } from "#test/cluster/support.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { root } from "#test/integration/support/krt.ts";
import { PageShell, readTaskPage } from "#test/support/task-page.ts";

test("task page deploy-web-app", { timeout: 600_000 }, async () => {
  await installPlatform();
  await using cleanup = new AsyncDisposableStack();
  const namespace = cleanup.use(await testNamespace("web-app")).name;
  await apply([claimOf(namespace, "artifacts", cleanup.use(await volumeFor(namespace, "artifacts")))]);
  const container = { name: "runtime", image: image("kruntimes-python"), imagePullPolicy: "IfNotPresent" };
  const spec = {
    capacity: { resources: { runs: 4 } },
    template: { spec: podSpec({ containers: [{ ...container, resources: small }] }) },
    artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const,
  };
  await readyRuntime(adminClient(), bashRuntime(namespace, spec, "python"));

  const kubectl = join(inject("programs"), "kubectl");
  await using shell = await PageShell.open({ kubectl }, { KUBECONFIG: inject("kubeconfig") });
  await shell.run(`
    kubectl config view --raw --flatten > kubeconfig
    export KUBECONFIG=$PWD/kubeconfig
    kubectl config set-context --current --namespace=${namespace}
  `);
  const steps = await readTaskPage("deploy-web-app");
  await shell.follow(steps.filter(({ kind }) => kind === "file"));
  // The Pods cannot reach PyPI, so the folder brings the wheels for the image's version of Python.
  await shell.run(`
    pod=$(kubectl get pods -o name | head -n 1)
    version=$(kubectl exec "$pod" -c runtime -- python3 -c 'import sys; print("%d.%d" % sys.version_info[:2])')
    python3 -m pip download --quiet --only-binary :all: --python-version "$version" --dest shop/wheels \\
      -r shop/requirements.txt -c ${join(root, "test/integration/web-apps/requirements.txt")}
    printf '%s\\n' --no-index '--find-links ./wheels' >> shop/requirements.txt
  `);
  await shell.follow(steps.filter((step) => step.kind === "commands" && !/krt local|kube-public/.test(step.script)));
});
