/** Tests Run logs through a real API server: permissions, content and discovery. */

import { createHash } from "node:crypto";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { KubeObject } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { createLogs, fromStart, type LogItem } from "#sdk/logs/logs.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { held, inPod, releaseHeld } from "#test/cluster/inside.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import {
  bashRun,
  bashRuntime,
  clientWithToken,
  finished,
  installPlatform,
  platformNamespace,
  platformValues,
  readyRuntime,
  release,
} from "#test/cluster/platform.ts";
import {
  adminClient,
  apply,
  attempt,
  kubectl,
  type TestNamespace,
  testNamespace,
  until,
} from "#test/cluster/support.ts";
import { certificate } from "#test/cluster/users.ts";

let namespace: TestNamespace;
/** The Pod of the Runtime. */
let pod: string;
beforeAll(async () => {
  await installPlatform();
  namespace = await namespaceWithStore("logs");
  const [ready] = await readyRuntime(adminClient(), await defaultRuntime(namespace.name));
  pod = ready?.metadata.name ?? "";
});
afterAll(() => namespace[Symbol.asyncDispose]());

const logsOf = (client = adminClient()) =>
  createLogs({ transport: client.transport, clock: systemClock, random: systemRandom });

const messages = (items: readonly LogItem[]) => items.map(({ message }) => message);

async function collect(items: AsyncIterable<LogItem>): Promise<LogItem[]> {
  const all: LogItem[] = [];
  for await (const item of items) all.push(item);
  return all;
}

test("a snapshot has a Run's output, and kubectl receives it unchanged", async () => {
  const client = adminClient();
  const run = await client.of(runs).create(bashRun(namespace.name, "hello", "echo hello; echo bad >&2"));
  await finished(client, run);
  const { items } = await logsOf(client).getLogs(namespace.name, "hello").do().snapshot();
  expect(items.map(({ stream, message }) => `${stream}: ${message}`).sort()).toEqual(["stderr: bad", "stdout: hello"]);
  const raw = await kubectl([
    "get",
    "--raw",
    `/apis/logs.kruntimes.io/v1alpha1/namespaces/${namespace.name}/runs/hello/log`,
  ]);
  expect(JSON.parse(raw).items).toHaveLength(2);
});

test("a running Run can be followed to its end, and again from every cursor", async () => {
  const client = adminClient();
  const script = `for n in 1 2 3 4 5; do echo line $n; ${held}; done`;
  const run = await client.of(runs).create(bashRun(namespace.name, "slow", script));
  await until(client, runs, run.metadata, ({ status }) => status?.phase === "Running");
  const logs = logsOf(client);
  const followed = await logs.getLogs(namespace.name, "slow", { follow: true, cursor: fromStart }).stream();
  await releaseHeld({ namespace: namespace.name, name: pod });
  const items = await collect(followed);
  const lines = [1, 2, 3, 4, 5].map((n) => `line ${n}`);
  expect(messages(items)).toEqual(lines);
  for (const [n, { cursor }] of items.entries()) {
    if (cursor === undefined) continue;

    const rest = await collect(await logs.getLogs(namespace.name, "slow", { cursor }).stream());
    expect(messages(rest)).toEqual(lines.slice(n + 1));
  }
});

/** Creates a ServiceAccount that can only read the logs of the named Runs, and returns its token. */
async function reader(name: string, names: readonly string[], home = namespace.name): Promise<string> {
  const metadata = { name, namespace: home };
  const rules = [{ apiGroups: ["logs.kruntimes.io"], resources: ["runs/log"], verbs: ["get"], resourceNames: names }];
  const rbac = "rbac.authorization.k8s.io";
  await apply([
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion: `${rbac}/v1`, kind: "Role", metadata, rules },
    {
      apiVersion: `${rbac}/v1`,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup: rbac, kind: "Role", name },
      subjects: [{ kind: "ServiceAccount", name, namespace: home }],
    },
  ] as KubeObject[]);
  return (await kubectl(["create", "token", name, "-n", home])).trim();
}

test("a credential with only get on the named runs/log gets a snapshot through krt and follows a still running Run", async () => {
  const client = adminClient();
  await finished(client, await client.of(runs).create(bashRun(namespace.name, "done", "echo all of it")));
  const script = "echo begun; while [ ! -e /var/tmp/go ]; do sleep 0.1; done; echo ended";
  const running = await client.of(runs).create(bashRun(namespace.name, "goes-on", script));
  await until(client, runs, running.metadata, ({ status }) => status?.phase === "Running");
  const token = await reader("only-logs", ["done", "goes-on"]);
  await using krt = await KrtUser.make(() => ({ token }));
  const flags = ["-n", namespace.name];
  expect(await krt.run(["logs", "done", ...flags])).toEqual({ code: 0, stdout: "all of it\n", stderr: "" });

  let go: Promise<unknown> | undefined;
  const followed = await krt.run(["logs", "-f", "goes-on", ...flags], (printed) => {
    // The output arrives before the Run ends.
    if (printed === "begun\n")
      go ??= kubectl(["exec", "-n", namespace.name, pod, "-c", "runtime", "--", "touch", "/var/tmp/go"]);
  });
  await go;
  expect(followed).toEqual({ code: 0, stdout: "begun\nended\n", stderr: "" });
  expect((await finished(client, running)).status?.phase).toBe("Succeeded");

  for (const permission of [
    "get runs.kruntimes.io",
    "list pods",
    "get pods --subresource=log",
    "create pods --subresource=portforward",
  ]) {
    const as = `--as=system:serviceaccount:${namespace.name}:only-logs`;
    expect((await attempt("kubectl", ["auth", "can-i", ...permission.split(" "), as, ...flags])).stdout).toBe("no\n");
  }
});

test("a credential lacking that subresource permission is denied by the API server", async () => {
  const client = adminClient();
  await finished(client, await client.of(runs).create(bashRun(namespace.name, "secret", "echo for others")));
  const token = await reader("other-logs", ["something-else"]);
  await using krt = await KrtUser.make(() => ({ token }));
  const { code, stdout, stderr } = await krt.run(["logs", "secret", "-n", namespace.name]);
  expect(code).toBe(5);
  expect(stdout).toBe("");
  expect(stderr).toContain(`you do not have permission to get runs/log in namespace ${namespace.name} (403 Forbidden)`);
  const logs = logsOf(clientWithToken(token)).getLogs(namespace.name, "secret");
  await expect(logs.do().raw()).rejects.toMatchObject({ name: "StatusError", code: 403, reason: "Forbidden" });
});

test("bearer token, exec credential and client certificate all work", async () => {
  const client = adminClient();
  await finished(client, await client.of(runs).create(bashRun(namespace.name, "for-all", "echo read by $((1 + 2))")));
  const token = await reader("any-way", ["for-all"]);
  const args = ["logs", "for-all", "-n", namespace.name];
  const users: Record<string, (directory: string) => Promise<object> | object> = {
    token: () => ({ token }),
    exec: async (directory) => {
      const credential = { apiVersion: "client.authentication.k8s.io/v1", kind: "ExecCredential", status: { token } };
      await writeFile(join(directory, "credential.json"), JSON.stringify(credential));
      const exec = { apiVersion: credential.apiVersion, command: "cat", args: [join(directory, "credential.json")] };
      return { exec: { ...exec, interactiveMode: "Never" } };
    },
    certificate: async (directory) => {
      const user = `reader-${namespace.name}`;
      const { cert, key } = await certificate(directory, user);
      await kubectl([
        "create",
        "rolebinding",
        "by-certificate",
        "--role=any-way",
        `--user=${user}`,
        "-n",
        namespace.name,
      ]);
      return { "client-certificate-data": cert, "client-key-data": key };
    },
  };
  for (const [way, user] of Object.entries(users)) {
    await using krt = await KrtUser.make(user);
    expect([way, await krt.run(args)]).toEqual([way, { code: 0, stdout: "read by 3\n", stderr: "" }]);
  }
});

test("discovery and OpenAPI: kubectl knows the group and its subresource, and get runs is not hijacked", async () => {
  const group = "logs.kruntimes.io";
  expect((await kubectl(["api-versions"])).split("\n")).toContain(`${group}/v1alpha1`);
  // Logs are not a listable resource. The resource list is complete and has no errors.
  const resources = await attempt("kubectl", ["api-resources", "--no-headers"]);
  expect({ code: resources.code, stderr: resources.stderr }).toEqual({ code: 0, stderr: "" });
  expect(resources.stdout).toMatch(/^runs\s+rn\s+kruntimes\.io\/v1alpha1\s+true\s+Run$/m);
  expect(resources.stdout).not.toContain(group);
  const canI = ["auth", "can-i", "get", "runs.logs.kruntimes.io/done", "--subresource=log", "-n", namespace.name];
  const as = (name: string) => `--as=system:serviceaccount:${namespace.name}:${name}`;
  expect((await attempt("kubectl", [...canI, as("only-logs")])).stdout).toBe("yes\n");
  expect((await attempt("kubectl", [...canI, as("other-logs")])).stdout).toBe("no\n");
  // Use a fresh cache, because kubectl's cached discovery data would hide a change.
  const cache = ["--cache-dir", await mkdtemp(join(tmpdir(), "kubectl-cache-"))];
  for (const name of ["runs", "run", "rn"]) {
    expect(await kubectl(["get", name, "done", "-n", namespace.name, "-o", "jsonpath={.apiVersion}", ...cache])).toBe(
      "kruntimes.io/v1alpha1",
    );
  }

  const v2 = JSON.parse(await kubectl(["get", "--raw", "/openapi/v2"]));
  const path = "/apis/logs.kruntimes.io/v1alpha1/namespaces/{namespace}/runs/{name}/log";
  await expect.poll(() => Object.keys(v2.paths), { timeout: 60_000 }).toContain(path);
  const v3 = JSON.parse(await kubectl(["get", "--raw", "/openapi/v3/apis/logs.kruntimes.io/v1alpha1"]));
  expect(Object.keys(v3.paths)).toEqual([path]);
});

test("errors through the API server keep code and reason: 404, 400, 405, 410", async () => {
  const client = adminClient();
  const logs = logsOf(client);
  const code = (promise: Promise<unknown>) =>
    promise.then(
      () => 200,
      ({ code, reason }) => `${code} ${reason}`,
    );
  expect(await code(logs.getLogs(namespace.name, "nobody").do().raw())).toBe("404 NotFound");
  expect(await code(logs.getLogs(namespace.name, "nobody", { follow: true }).stream())).toBe("404 NotFound");
  expect(await code(logs.getLogs(namespace.name, "done", { tailLines: 0 }).do().raw())).toBe("400 BadRequest");
  const path = `/apis/logs.kruntimes.io/v1alpha1/namespaces/${namespace.name}/runs/done/log`;
  expect(await code(client.transport.request({ method: "DELETE", path }))).toBe("405 MethodNotAllowed");
  const { cursor } = await logs.getLogs(namespace.name, "done").do().snapshot();
  const old = cursor.replace(/\d{19}/, "1000000000000000001");
  expect(await code(logs.getLogs(namespace.name, "done", { cursor: old }).do().raw())).toBe("410 Expired");
});

test("output passes through the container runtime and node unchanged: 2 MiB lines, carriage returns, invalid UTF-8", async () => {
  const client = adminClient();
  const script = [
    "head -c 2097152 /dev/urandom | tr -d '\\n' > all",
    "printf '10%%\\r20%%\\r\\n\\n\\377\\376 half a character: \\303\\n' >> all",
    "head -c 2000000 /dev/zero | tr '\\0' 'x' >> all",
    "cat all; sha256sum < all >&2",
  ].join("\n");
  const run = await client.of(runs).create(bashRun(namespace.name, "bytes", script));
  expect((await finished(client, run)).status?.phase).toBe("Succeeded");
  const hash = createHash("sha256");
  let sum = "";
  const options = { cursor: fromStart };
  for await (const { stream, message, encoding, partial } of await logsOf(client)
    .getLogs(namespace.name, "bytes", options)
    .stream()) {
    if (stream === "stderr") sum += message;
    else hash.update(Buffer.from(message, encoding)).update(partial ? "" : "\n");
  }

  expect(`${hash.digest("hex")}  -`).toBe(sum);
});

test("killing the agent while a Run is followed loses and duplicates nothing", async () => {
  const client = adminClient();
  const script =
    "for n in $(seq 1 60); do echo line $n; while [ $n = 40 -a ! -e /var/tmp/killed ]; do sleep 0.1; done; sleep 0.05; done";
  const run = await client.of(runs).create(bashRun(namespace.name, "agent-dies", script));
  const restarts = async () => {
    const { status } = await client.of(pods).get({ name: pod, namespace: namespace.name });
    const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
    return containers.find(({ name }) => name === "runtimed")?.restartCount ?? Number.NaN;
  };

  const before = await restarts();
  const items: LogItem[] = [];
  let killed: Promise<unknown> | undefined;
  for await (const item of await logsOf(client).getLogs(namespace.name, "agent-dies", { follow: true }).stream()) {
    items.push(item);
    if (item.message === "line 10") {
      // Kills every process except the container's PID 1, which exits with the agent. The image has only a shell.
      const kill = "kill -9 -1";
      killed = attempt("kubectl", ["exec", "-n", namespace.name, pod, "-c", "runtimed", "--", "sh", "-c", kill]);
      killed = killed.then(() => inPod({ namespace: namespace.name, name: pod }, "touch /var/tmp/killed"));
    }
  }

  await killed;
  // The agent was really killed, and the restarted agent printed the rest.
  await expect.poll(restarts, { timeout: 60_000 }).toBe(before + 1);
  expect(items.filter(({ stream }) => stream === "system").map(({ message }) => message)).toContainEqual(
    expect.stringContaining("the agent restarted"),
  );
  const lines = items.filter(({ stream }) => stream === "stdout").map(({ message }) => message);
  expect(lines).toEqual(Array.from({ length: 60 }, (_, n) => `line ${n + 1}`));
  expect((await client.of(runs).get(run.metadata)).status?.phase).toBe("Succeeded");
});

test("when the kubelet rotates a followed log, the agent's copy supplies the removed records", async () => {
  const client = adminClient();
  const logs = logsOf(client);
  // 12 MB is more than the kubelet keeps in one file. It checks the size every ten seconds.
  const flood = 120_000;
  const ticks = 80;
  const script = `yes "$(printf 'x%.0s' {1..100})" | head -n ${flood}; for n in $(seq ${ticks}); do echo tick $n; sleep 0.25; done`;
  await finished(client, await client.of(runs).create(bashRun(namespace.name, "before-it", "echo early")));
  const run = await client.of(runs).create(bashRun(namespace.name, "rotated", script));
  const count = async (items: AsyncIterable<LogItem>) => {
    const counted = { shown: 0, missing: 0, lastSeq: 0 };
    for await (const { seq, message } of items) {
      if (seq !== undefined) counted.shown++;

      counted.lastSeq = seq ?? counted.lastSeq;
      counted.missing += Number(/^(\d+) records? (?:is|are) missing here: the node removed/.exec(message)?.[1] ?? 0);
    }

    return counted;
  };

  const options = { cursor: fromStart };
  const followed = await count(await logs.getLogs(namespace.name, "rotated", { ...options, follow: true }).stream());
  expect((await finished(client, run)).status?.phase).toBe("Succeeded");
  // A line may span two records, but a record never holds two lines.
  expect(followed.lastSeq).toBeGreaterThanOrEqual(flood + ticks);
  expect(followed.shown + followed.missing).toBe(followed.lastSeq);
  const left = await count(await logs.getLogs(namespace.name, "rotated", options).stream());
  expect([left.lastSeq, left.shown + left.missing]).toEqual([followed.lastSeq, followed.lastSeq]);
  expect([followed.missing, left.missing]).toEqual([0, 0]);
  const { items } = await logs.getLogs(namespace.name, "before-it").do().snapshot();
  expect(messages(items)).toEqual(["early"]);
  console.log(`followed over a change of files: ${JSON.stringify(followed)}; read afterwards: ${JSON.stringify(left)}`);
});

test("a 409 Conflict reports that the Run's Pod and its log were deleted", async () => {
  const client = adminClient();
  await using other = await testNamespace("logs-gone");
  // Without a store, only the Pod has the log.
  const [first] = await readyRuntime(client, bashRuntime(other.name));
  await finished(client, await client.of(runs).create(bashRun(other.name, "short", "echo gone")));
  await kubectl(["delete", "pod", first?.metadata.name ?? "", "-n", other.name, "--grace-period=0", "--force"]);
  const logs = logsOf(client);
  const readLogs = () =>
    logs
      .getLogs(other.name, "short")
      .do()
      .raw()
      .then(
        () => "200",
        (error) => `${error.code} ${error.reason}`,
      );
  await expect.poll(readLogs, { timeout: 60_000 }).toBe("409 Conflict");
  const token = await reader("of-gone", ["short"], other.name);
  await using krt = await KrtUser.make(() => ({ token }));
  const { code, stderr } = await krt.run(["logs", "short", "-n", other.name]);
  expect([code, stderr]).toEqual([
    5,
    expect.stringMatching(/^krt: found no stored log for Run short, and Pod runtime-bash-\S+ was deleted\n/),
  ]);
});

test("a second release is rejected with a clear message, but accepted without the API", async () => {
  const values = JSON.stringify(await platformValues());
  const install = ["install", "second", "charts/kruntimes", "-n", namespace.name, "--dry-run=server", "--values", "-"];
  const { code, stderr } = await attempt("helm", install, { input: values });
  expect(code).toBe(1);
  expect(stderr).toContain(
    `APIService v1alpha1.logs.kruntimes.io belongs to release ${platformNamespace}/${release}: only one release in a cluster can own it. ` +
      "Set runExtensionAPI.enabled=false for this release",
  );
  const without = await attempt(
    "helm",
    [
      "template",
      "second",
      "charts/kruntimes",
      "--set",
      "runExtensionAPI.enabled=false",
      "--dry-run=server",
      "-n",
      namespace.name,
      "--values",
      "-",
    ],
    { input: values },
  );
  expect(without.stderr).not.toContain("APIService");
});

test("each line reaches the client before the program prints the next", async () => {
  const client = adminClient();
  const ticks = "for n in 1 2 3; do echo $n; until [ -e /var/tmp/seen-$n ]; do sleep 0.05; done; done";
  const { metadata } = await client.of(runs).create(bashRun(namespace.name, "ticks", ticks));
  const received: string[] = [];
  for await (const { message } of await logsOf(client).getLogs(namespace.name, "ticks", { follow: true }).stream()) {
    received.push(message);
    const name = (await client.of(runs).get(metadata)).status?.assignedPod ?? "";
    await inPod({ namespace: namespace.name, name }, `touch /var/tmp/seen-${message}`);
  }

  expect(received).toEqual(["1", "2", "3"]);
});
