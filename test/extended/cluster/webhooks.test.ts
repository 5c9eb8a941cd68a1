/**
 * Tests webhooks from real senders, and the identity of steps. The senders run on this machine, so they need its
 * cluster.
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, onTestFinished, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { forward } from "#test/cluster/forward.ts";
import {
  bashRun,
  bashRuntime,
  clientAs,
  finished,
  installPlatform,
  platformNamespace,
  readyRuntime,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, attempt, kubectl, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { tokenWith } from "#test/cluster/users.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { freePort } from "#test/support/free-port.ts";
import { signatureHeader } from "#test/support/signature.ts";
import { requireProgram } from "#test/support/system-programs.ts";
import { PageShell, type PageStep, readTaskPage } from "#test/support/task-page.ts";
import { startAlertmanager, startGitea } from "#test/support/webhook-senders.ts";

const polling = { timeout: 180_000, interval: 500 };
const inlineJobs = { jobs: { a: { "runs-on": "bash", if: "false", steps: [{ run: "true" }] } } };

const openShell = (env: Readonly<Record<string, string>> = {}) =>
  PageShell.open(
    { kubectl: join(inject("programs"), "kubectl"), helm: join(inject("programs"), "helm") },
    { KUBECONFIG: inject("kubeconfig"), no_proxy: "*", ...env },
  );

/** Removes and returns the steps before the first command that contains a string. */
function takeBefore(steps: PageStep[], text: string): PageStep[] {
  const index = steps.findIndex((step) => "script" in step && step.script.includes(text));
  expect(index, text).toBeGreaterThan(0);
  return steps.splice(0, index);
}

const runsIn = async (namespace: string) => (await adminClient().of(workflowRuns).list({ namespace })).items;
const inNamespace = (namespace: string) => (command: string) => kubectl(["-n", namespace, ...command.split(" ")]);

/** Creates the installation's Runtime `bash`, from which the pages read their image. */
const installBashRuntime = (namespace: string) =>
  adminClient()
    .of(runtimes)
    .create(bashRuntime(namespace, { replicas: 0 }));

async function receiverUrl(namespace: string): Promise<string> {
  const url = `http://${await inNamespace(namespace)(`get service ${release}-receiver -o jsonpath={.spec.clusterIP}`)}`;
  await expect.poll(async () => (await fetch(`${url}/healthz`)).status, polling).toBe(200);
  return url;
}

describe.runIf(ownCluster)("on Kubernetes", { timeout: 900_000 }, () => {
  const gateway = { enabled: true, replicas: 1, url: "https://127.0.0.1", resources: small };
  beforeAll(() => installPlatform({ gateway }), 300_000);
  afterAll(() => installPlatform(), 300_000);

  test("task page alert-runbook", async () => {
    requireProgram("amtool");
    await using runbooks = await testNamespace("runbooks");
    await using shop = await testNamespace("shop");
    await using shell = await openShell();
    const namespace = runbooks.name;
    const policy = ["validatingadmissionpolicy,validatingadmissionpolicybinding", `alertmanager-${namespace}`];
    onTestFinished(async () => void (await attempt("kubectl", ["delete", ...policy])));
    const gatewayPort = await freePort();
    using _forward = await forward("gateway", gatewayPort);
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    for (const name of ["web", "other"])
      await inNamespace(shop.name)(`create deployment ${name} --image=x --replicas=0`);
    const restartedAt = () =>
      inNamespace(shop.name)("get deployment web -o jsonpath={.spec.template.metadata.annotations}");
    await installBashRuntime(shop.name);
    const steps = await readTaskPage("alert-runbook", {
      "my-runbooks": namespace,
      "my-shop": shop.name,
      "my-team": shop.name,
      "ann@example.com": await kubectl(["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"]),
      "https://runtimes.example.com": `https://127.0.0.1:${gatewayPort}`,
      "http://localhost:9093": url,
      "group_interval: 5m": "group_interval: 2s",
      "repeat_interval: 4h": "repeat_interval: 2s",
    });
    await shell.follow(takeBefore(steps, "--config.file"));
    await using _alertmanager = await startAlertmanager((await shell.run("pwd")).trim(), port);
    await shell.follow(takeBefore(steps, "workflow resume"));

    await inNamespace(namespace)("create rolebinding bob --clusterrole=edit --user=bob");
    await shell.run(`kubectl config view --raw --flatten -o json | jq '.users[0].user.as = "bob"' > bob.json`);
    const resume = `krt --kubeconfig bob.json -n ${namespace} workflow resume "$RUN" --node-field-selector name=restart/approve`;
    expect(await shell.run(`! ${resume}`)).toContain("bob is not an approver");
    expect(await restartedAt()).toBe("");
    await shell.follow(takeBefore(steps, "delete namespace"));
    expect(await restartedAt()).toContain("restartedAt");

    const notifications = async () => {
      const metrics = await (await fetch(`${url}/metrics`)).text();
      const count = (name: string) => Number(new RegExp(`${name}\\{integration="webhook"} (\\d+)`).exec(metrics)?.[1]);
      return count("notification_requests_total") - count("notification_requests_failed_total");
    };

    await expect.poll(notifications, polling).toBeGreaterThan(3);
    const sender = `system:serviceaccount:${namespace}:alertmanager`;
    expect((await runsIn(namespace)).map(({ metadata }) => metadata.annotations)).toMatchObject([
      { [annotations.submitter]: sender, [annotations.delivery]: expect.stringContaining("Alertmanager/") },
    ]);
    const alert = `amtool --alertmanager.url=${url} alert add alertname=WebIsStuck deployment=web`;
    await shell.run(`${alert} --end=${new Date().toISOString()}\n${alert}`);
    await expect.poll(() => runsIn(namespace), polling).toHaveLength(2);

    const inline = { metadata: { name: "inline", namespace }, spec: inlineJobs };
    await expect(clientAs({ user: sender }).of(workflowRuns).create(inline)).rejects.toThrow("only start the runbook");
    for (const request of [
      `patch deployment/other -n ${shop.name}`,
      `delete deployment/web -n ${shop.name}`,
      `get secrets -n ${shop.name}`,
      `create runs -n ${namespace}`,
    ]) {
      const as = `--as=system:serviceaccount:${namespace}:restarter`;
      expect((await attempt("kubectl", ["auth", "can-i", as, ...request.split(" ")])).stdout, request).toBe("no\n");
    }

    await shell.follow(steps);
  });

  test("an identity needs the permissions of the author and the agent, and works with kubectl and for an audience", async () => {
    await using own = await testNamespace("identity");
    const namespace = own.name;
    const admin = adminClient();
    const k = inNamespace(namespace);
    const withAccount = (serviceAccountName: string, where = namespace) =>
      bashRuntime(where, { identity: { serviceAccountName, audiences: ["vault"] } });
    await k("create serviceaccount deployer");
    await tokenWith(namespace, "author", [{ apiGroups: ["kruntimes.io"], resources: ["runtimes"], verbs: ["*"] }]);
    const author = clientAs({ user: "author" }).of(runtimes);
    const runtime = withAccount("deployer");
    await expect.poll(() => author.create(runtime).catch(String), polling).toContain("serviceaccounts/token");
    for (const reserved of [
      withAccount("runtime-other"),
      withAccount(`${release}-receiver`),
      withAccount(`${release}-controller`, platformNamespace),
    ])
      await expect(admin.of(runtimes).create(reserved)).rejects.toThrow("reserved for kruntimes");
    const [pod] = await readyRuntime(admin, runtime);
    const change = { spec: { drain: { timeout: "1m" } } };
    await expect(author.patch(runtime.metadata, change)).rejects.toThrow("serviceaccounts/token");

    const run = async (name: string, script: string, identity: { audience?: string } = {}) =>
      (await finished(admin, await admin.of(runs).create(bashRun(namespace, name, script, { identity })))).status;
    expect(await run("denied", "true")).toMatchObject({
      reason: "SecretNotAvailable",
      message: expect.stringContaining("grant ServiceAccount runtime-bash"),
    });
    await k("create role tokens --verb=create --resource=serviceaccounts/token --resource-name=deployer");
    await k(`create rolebinding tokens --role=tokens --serviceaccount=${namespace}:runtime-bash`);
    await using shell = await openShell();
    const copy = `exec -i ${pod?.metadata.name} -c runtime -- sh -c 'cat > /var/tmp/kubectl && chmod +x /var/tmp/kubectl'`;
    await shell.run(`kubectl -n ${namespace} ${copy} < "$(command -v kubectl)"`);
    const whoami = "/var/tmp/kubectl auth whoami -o jsonpath='user={.status.userInfo.username}' > $KRUNTIME_OUTPUTS";
    const user = `system:serviceaccount:${namespace}:deployer`;
    expect(await run("kubectl", `${whoami}; echo "token $(cat $KRUNTIME_IDENTITY_DIR/token)."`)).toMatchObject({
      outputs: { user },
    });
    expect(await shell.run(`krt -n ${namespace} logs kubectl`)).toContain("token ***.");

    const decode = `cut -d . -f 2 $KRUNTIME_IDENTITY_DIR/token | tr _- /+ | jq -Rr '"claims=" + @base64d' > $KRUNTIME_OUTPUTS`;
    const { aud, sub, exp, iat } = JSON.parse(
      (await run("vault", decode, { audience: "vault" }))?.outputs?.claims ?? "",
    );
    expect([aud, sub, exp - iat]).toEqual([["vault"], user, 600]);
    await expect(run("other", "true", { audience: "other" })).rejects.toThrow("does not allow the audience other");

    await admin
      .of(runs)
      .create({ metadata: { name: "box", namespace }, spec: { runtime: "bash", mode: { session: {} }, identity: {} } });
    await k("wait run/box --for=jsonpath={.status.phase}=Ready --timeout=2m");
    expect(await shell.run(`krt -n ${namespace} session exec box -- /var/tmp/kubectl auth whoami`)).toContain(user);

    const inline = 'handle() { echo "token $(cat $KRUNTIME_IDENTITY_DIR/token)." >&2; /var/tmp/kubectl auth whoami; }';
    const handler = { source: { inline, inlinePath: "main.sh" }, mode: { function: { handler: "main.handle" } } };
    await admin
      .of(runs)
      .create({ metadata: { name: "who", namespace }, spec: { runtime: "bash", ...handler, identity: {} } });
    await k("wait run/who --for=jsonpath={.status.phase}=Ready --timeout=2m");
    expect(await shell.run(`krt -n ${namespace} function call who '{}'`)).toContain(user);
    await expect.poll(() => shell.run(`krt -n ${namespace} logs who`), polling).toContain("token ***.");
  });

  test("task page gitea-build", async () => {
    await using gitea = await startGitea(await nodeAddress());
    await using own = await testNamespace("gitea");
    await using shell = await openShell({ GITEA_TOKEN: gitea.token, GIT_CONFIG_GLOBAL: "/dev/null" });
    const config = `-c user.name=Ann -c user.email=ann@example.com -c http.extraHeader="Authorization: token $GITEA_TOKEN"`;
    await shell.run(`git clone ${config} ${gitea.url}/ann/app.git`);
    await installBashRuntime(own.name);
    const steps = await readTaskPage("gitea-build", {
      "my-team": own.name,
      "https://git.example.com": gitea.url,
      "kruntimes charts/kruntimes --namespace kruntimes": `${release} charts/kruntimes --namespace ${platformNamespace}`,
    });
    await shell.follow(takeBefore(steps, "export RECEIVER"));
    await shell.run(`export RECEIVER=${await receiverUrl(own.name)}`);
    await shell.follow(takeBefore(steps, "--set-json"));

    await shell.run("echo false > app/test.sh; git -C app commit -am 'Break the test'; git -C app push");
    const commits = (await shell.run("git -C app rev-parse HEAD HEAD~")).trim().split("\n");
    await expect
      .poll(() => gitea.api(`repos/ann/app/commits/${commits[0]}/status`), polling)
      .toMatchObject({ state: "failure", statuses: [{ context: "build" }] });
    expect((await runsIn(own.name)).map(({ spec }) => spec.inputs?.commit).sort()).toEqual(commits.sort());
    await shell.follow(steps);
    expect(await inNamespace(own.name)("get deployments -o name")).toBe("");
  });

  test("1,000 deliveries that are sent twice while the receivers restart start exactly 1,000 runs", async () => {
    await using own = await testNamespace("deliveries");
    const namespace = own.name;
    const secret = randomUUID();
    const k = inNamespace(namespace);
    await k(`create secret generic webhook-secrets --from-literal=count=${secret} --from-literal=unlisted=${secret}`);
    const spec = { ...inlineJobs, inputs: { n: {} }, on: { webhook: { inputs: { n: "${{ body.n }}" } } } };
    for (const name of ["count", "unlisted"])
      await adminClient().of(workflows).create({ metadata: { name, namespace }, spec });
    await installPlatform({ receiver: { namespaces: { [namespace]: { workflows: ["count"] } } } });
    const url = await receiverUrl(namespace);
    async function send(n: number, workflow = "count"): Promise<string> {
      const body = JSON.stringify({ n });
      // Each new connection can reach either replica.
      const headers = { ...signatureHeader(secret, body), "x-github-delivery": `id-${n}`, connection: "close" };
      const request = { method: "POST", body, headers, signal: AbortSignal.timeout(10_000) };
      return (await fetch(`${url}/v1/namespaces/${namespace}/workflows/${workflow}/webhook`, request)).text();
    }

    const numbers = Array.from({ length: 1000 }, (_, n) => n);
    const queue = numbers.values();
    async function sender(): Promise<void> {
      for (const n of queue) {
        const pods = "pods -l app.kubernetes.io/component=receiver";
        if (n % 250 === 100) await k(`delete ${pods} ${n % 500 === 100 ? "--grace-period=1" : "--wait=false"}`);

        const deliver = async () => await expect.poll(() => send(n), polling).toMatch(/"(Started|Duplicate)"/);
        await Promise.all([deliver(), deliver()]);
      }
    }

    await Promise.all(Array.from({ length: 8 }, sender));
    const started = (await runsIn(namespace)).map((run) => Number(run.spec.inputs?.n));
    expect(started.sort((a, b) => a - b)).toEqual(numbers);

    await expect.poll(() => send(0, "unlisted"), polling).toContain("the receiver is not set up for Workflow");
    const receiver = clientAs({ user: `system:serviceaccount:${namespace}:${release}-receiver` }).of(workflowRuns);
    for (const other of [inlineJobs, { workflowRef: { name: "unlisted" } }])
      await expect(receiver.create({ metadata: { name: "other", namespace }, spec: other })).rejects.toThrow(
        "the receiver can only start",
      );
  });
});
