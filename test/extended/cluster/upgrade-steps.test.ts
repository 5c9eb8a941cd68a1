/** Follows the upgrade steps of the manual, for both charts of the last release. */
import { join } from "node:path";
import { afterAll, expect, inject, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { installPlatform, platformNamespace, podsOf, release, small } from "#test/cluster/platform.ts";
import { adminClient, helm, testNamespace } from "#test/cluster/support.ts";
import { root } from "#test/integration/support/krt.ts";
import { runBlockTest } from "#test/support/guides/blocks.ts";
import { PageShell } from "#test/support/task-page.ts";
import { installLastRelease } from "#test/support/upgrade-release.ts";
import { propertiesOf } from "#util/json.ts";

const polling = { timeout: 180_000, interval: 1000 };

afterAll(() => installPlatform());

async function installRuntimes(checkout: string, namespace: string): Promise<void> {
  const image = { repository: `${inject("imagePrefix")}/kruntimes-bash`, tag: "test", pullPolicy: "IfNotPresent" };
  const bash = { image, replicas: 1, resources: small };
  const values = { artifacts: { included: { enabled: false } }, runtimes: { bash, python: { enabled: false } } };
  const chart = join(checkout, "charts/kruntimes-runtimes");
  await helm(["install", "runtimes", chart, "-n", namespace, "--values", "-"], { input: JSON.stringify(values) });
}

function openShell(): Promise<PageShell> {
  const programs = { kubectl: join(inject("programs"), "kubectl"), helm: join(inject("programs"), "helm") };
  return PageShell.open(programs, { KUBECONFIG: inject("kubeconfig") });
}

test("the upgrade steps work, and the installer and krt doctor report a Pod that is too old", async () => {
  const client = adminClient();
  const checkout = await installLastRelease();
  await using own = await testNamespace("steps");
  const namespace = own.name;
  await installRuntimes(checkout, namespace);
  await using shell = await openShell();
  const upgrade = (chart: string, flags: string) =>
    shell.run(
      `helm upgrade ${release} ${chart} -n ${platformNamespace} --reset-then-reuse-values --wait ${flags} 2>&1`,
    );
  await upgrade(
    `'${checkout}/charts/kruntimes'`,
    "--set controller.deprecatedSpecFields=ignore,sessions.requireCreate=true",
  );

  await expect.poll(() => podsOf(client, namespace, "bash"), polling).toHaveLength(1);
  const [{ metadata } = expect.unreachable()] = await podsOf(client, namespace, "bash");
  await client.of(pods).patch(metadata, { metadata: { annotations: { [annotations.agentVersion]: "9" } } });
  const rejection = await shell.run(
    `'${root}/scripts/install.sh' localhost -n ${namespace} 2>&1 || echo "exit code $?"`,
  );
  expect(rejection).toMatch(new RegExp(`cannot skip a release:\n  ${namespace}/${metadata.name}\n.*\nexit code 1`));
  expect(await shell.run("krt doctor || true")).toContain(`Pod ${namespace}/${metadata.name} is from a release before`);

  await upgrade(
    "charts/kruntimes",
    "--set-string image.tag=test --set controller.deprecatedSpecFields=null,sessions=null",
  );
  await runBlockTest(shell, {
    page: "docs/operations/autoscaling.md",
    contains: "autoscaling.enabled=false",
    replace: { "my-team": namespace },
    output: "STATUS: deployed",
  });
  expect(await shell.run(`krt -n ${namespace} run --runtime bash -- echo upgraded`)).toMatch(/^upgraded$/m);
});

test("the installer removes the fields that only a failed upgrade has set", async () => {
  await installPlatform();
  await using own = await testNamespace("failed");
  await installRuntimes(root, own.name);
  await using shell = await openShell();
  const upgrade = `helm upgrade runtimes charts/kruntimes-runtimes -n ${own.name} --reset-then-reuse-values`;
  const selector = async () => {
    const { spec } = await adminClient().of(runtimes).get({ namespace: own.name, name: "bash" });
    return propertiesOf(spec.template.spec).nodeSelector;
  };

  // Helm changes the Runtime bash, but the cluster rejects the other Runtime.
  const invalid =
    "runtimes.python.enabled=true,runtimes.python.env[0].name=A,runtimes.python.volumes[0].name=workspace";
  await shell.run(`${upgrade} --set runtimes.bash.nodeSelector.typo=1x --set '${invalid}' || true`);
  expect(await selector()).toEqual({ typo: "1x" });

  await shell.run(`. '${root}/scripts/install/failed-revision.sh'; undo_failed_revision ${own.name} runtimes`);
  await shell.run(`${upgrade} --set runtimes.bash.nodeSelector.pool=work`);
  expect(await selector()).toEqual({ pool: "work" });
});
