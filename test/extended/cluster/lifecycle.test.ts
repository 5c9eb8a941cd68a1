/** Tests the ways in which operators install and uninstall the chart. */
import { execFileSync, spawn } from "node:child_process";
import { afterAll, expect, inject, onTestFinished, test, vi } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connectGateway } from "#sdk/index.ts";
import { forward } from "#test/cluster/forward.ts";
import {
  bashRuntime,
  installPlatform,
  platformNamespace,
  platformValues,
  readyRuntime,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, apply, helm, kubectl, nodeAddress, testNamespace, until } from "#test/cluster/support.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { collector } from "#test/support/collector.ts";
import { freePort } from "#test/support/free-port.ts";

const polling = { timeout: 180_000, interval: 1000 };
const namespaceFlags = ["-n", platformNamespace];
const uninstall = () => helm(["uninstall", release, ...namespaceFlags, "--wait", "--ignore-not-found"]);
const secret = (name: string) =>
  adminClient()
    .of(secrets)
    .get({ name: `${release}-${name}`, namespace: platformNamespace });

afterAll(uninstall);

/** Runs a workflow, which exercises the webhook, policies, controller, scheduler, agent and log API. */
async function expectWorking(): Promise<void> {
  const client = adminClient();
  await using own = await testNamespace("lifecycle");
  const metadata = { name: "w", namespace: own.name };
  await vi.waitFor(() => readyRuntime(client, bashRuntime(own.name)), polling);
  await client
    .of(workflowRuns)
    .create({ metadata, spec: { jobs: { j: { "runs-on": "bash", steps: [{ id: "s", run: "echo works" }] } } } });
  await until(client, workflowRuns, metadata, ({ status }) => status?.phase === "Succeeded", polling.timeout);
  await expect
    .poll(() => krtInProcess(inject("kubeconfig"), ["logs", "wfr/w", "-n", own.name]), polling)
    .toMatchObject({ out: "j/s | works\n" });
  await kubectl(["delete", "workflowruns,persistentworkspaces,runtimes", "--all", "-n", own.name]);
}

test("installing and removing a second release with its console does not disturb the first", async () => {
  await using traces = await collector(await nodeAddress());
  await installPlatform({ tracing: { endpoint: traces.url } });
  await using other = await testNamespace("second");
  const values = {
    ...(await platformValues()),
    runExtensionAPI: { enabled: false },
    console: { enabled: true, replicas: 1, resources: small },
  };
  await helm(["install", "second", "charts/kruntimes", "-n", other.name, "--wait", "--values", "-"], {
    input: JSON.stringify(values),
  });
  expect((await kubectl(["get", "deployments", "-n", other.name, "-o", "name"])).trim()).toMatch(/^\S+-console$/);
  await expectWorking();
  await expect.poll(traces.paths, polling).toEqual(["w", "w/j", "w/j/s"]);
  await helm(["uninstall", "second", "-n", other.name, "--wait"]);
  await expectWorking();
});

test("a full uninstall leaves nothing, and GitOps templates with existing Secrets are reproducible and work", async () => {
  await installPlatform();
  const [ca, ...pairs] = await Promise.all(["ca", "webhook-tls", "run-extension-api-tls"].map(secret));
  await kubectl(["delete", "functions,workflowruns,persistentworkspaces,runtimes", "--all", "-A"]);
  await uninstall();
  await kubectl(["delete", "crd", "-l", "app.kubernetes.io/part-of=kruntimes"]);
  const kinds =
    "crd,apiservices,clusterroles,clusterrolebindings,flowschemas,validatingadmissionpolicies,validatingwebhookconfigurations,mutatingwebhookconfigurations";
  await expect.poll(() => kubectl(["get", kinds, "-o", "name"]), polling).not.toContain("kruntimes");

  await apply(pairs.map((pair, n) => ({ ...pair, metadata: { name: `own-${n}`, namespace: platformNamespace } })));
  const input = JSON.stringify({
    ...(await platformValues()),
    webhook: {
      resources: small,
      tls: { source: "secret", existingSecret: "own-0", caBundle: atob(ca?.data?.["tls.crt"] ?? "") },
    },
    runExtensionAPI: { resources: small, tls: { existingSecret: "own-1" } },
  });
  const render = () =>
    helm(["template", release, "charts/kruntimes", ...namespaceFlags, "--kube-version=1.34.0", "--values", "-"], {
      input,
    });
  const rendered = await render();
  expect(await render()).toBe(rendered);
  onTestFinished(async () => void (await kubectl(["delete", "--ignore-not-found", "-f", "-"], { input: rendered })));
  await kubectl(["apply", "--server-side", "-f", "-"], { input: rendered });
  await kubectl(["wait", "deployments", "--all", ...namespaceFlags, "--for=condition=Available", "--timeout=3m"]);
  await expectWorking();
});

/**
 * A client that knows only what the cluster publishes completes the TLS handshake, and gets as far as authentication.
 */
async function expectGatewayTrusted(port: number): Promise<void> {
  await expect.poll(async () => (await findGateway(adminClient())).ca, polling).toContain("BEGIN CERTIFICATE");
  using _ = await forward("gateway", port);
  await using client = connectGateway({ ...(await findGateway(adminClient())), token: "invalid" });
  await expect(client.waitForTask("any")).rejects.toMatchObject({ code: 401 });
}

test("cert-manager issues the certificates and reissues a deleted one", async () => {
  execFileSync("test/cluster/build.sh", ["cert-manager-controller", "cert-manager-cainjector"]);
  const crds = `${inject("programs")}/../cert-manager-crds.yaml`;
  await kubectl(["apply", "--server-side", "-f", crds]);
  await kubectl(["wait", "-f", crds, "--for=condition=Established"]);
  const own = { controller: ["--metrics-listen-address=127.0.0.1:0"], cainjector: [] };
  for (const [name, args] of Object.entries(own)) {
    const child = spawn(
      `${inject("programs")}/cert-manager-${name}`,
      [`--kubeconfig=${inject("kubeconfig")}`, "--leader-elect=false", ...args],
      { stdio: "ignore" },
    );
    onTestFinished(() => void child.kill("SIGKILL"));
  }

  onTestFinished(async () => {
    await uninstall();
    await kubectl(["delete", "-f", crds]);
    await kubectl(["delete", "secrets", "--all", ...namespaceFlags]);
  });
  const port = await freePort();
  await installPlatform({
    webhook: { resources: small, tls: { source: "cert-manager" } },
    gateway: { enabled: true, resources: small, url: `https://127.0.0.1:${port}` },
  });
  await expectWorking();
  await expectGatewayTrusted(port);
  const before = await secret("webhook-tls");
  expect(before.metadata.annotations).toHaveProperty(["cert-manager.io/certificate-name"]);
  await adminClient().of(secrets).delete(before.metadata);
  await expect
    .poll(async () => (await secret("webhook-tls")).data?.["tls.crt"] !== before.data?.["tls.crt"], polling)
    .toBe(true);
  await kubectl(["delete", "pods", ...namespaceFlags, "-l", "app.kubernetes.io/component=webhook"]);
  await expectWorking();
});
