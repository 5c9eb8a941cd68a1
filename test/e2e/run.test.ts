/** One Run on a real cluster, from `helm install` to its logs. */
import { beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { bashRun, bashRuntime, finished, installPlatform, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, attempt, kubectl, testNamespace } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());

test("a Run is executed on a warm Pod, in a namespace that enforces `restricted`", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("run");
  const [pod] = await readyRuntime(client, bashRuntime(namespace.name));
  const script = 'echo "hello from $HOSTNAME"; echo "answer=42" >>"$KRUNTIME_OUTPUTS"';
  const run = await client.of(runs).create(bashRun(namespace.name, "hello", script));
  const { status } = await finished(client, run);
  expect(status).toMatchObject({ phase: "Succeeded", attempt: 1, exitCode: 0, outputs: { answer: "42" } });
  expect(status?.assignedPod).toBe(pod?.metadata.name);
  const log = await kubectl(["logs", "-n", namespace.name, pod?.metadata.name ?? "", "-c", "runtimed"]);
  expect(log).toContain(`"hello from ${pod?.metadata.name}"`);
  // A successful Run needs no Event.
  const events = await kubectl(["get", "events", "-n", namespace.name, "-o", "jsonpath={.items[*].regarding.kind}"]);
  expect(events).not.toContain("Run ");
});

test("a program of a Run finds no token and cannot speak to the API server", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("token");
  await readyRuntime(client, bashRuntime(namespace.name));
  const script = [
    'test ! -e /var/run/secrets/kubernetes.io/serviceaccount/token || { echo "there is a token"; exit 1; }',
    'curl -sk "https://$KUBERNETES_SERVICE_HOST/apis/kruntimes.io/v1alpha1/runs" -o answer -w "%{http_code}"',
    "grep -q system:anonymous answer",
    // It cannot read the agent's memory or files either, because it has a separate process namespace and root.
    "! grep -ls [r]untimed /proc/*/cmdline",
  ].join("\n");
  const run = await client.of(runs).create(bashRun(namespace.name, "curious", script));
  const { status } = await finished(client, run);
  expect(status?.phase, status?.message).toBe("Succeeded");
});

test("kubectl reports each invalid field of a Run before it is stored", async () => {
  await using namespace = await testNamespace("refused");
  const invalidRun = bashRun(namespace.name, "wrong", "true", {
    env: [{ name: "KRUNTIME_OUTPUTS", value: "x" }],
    retryPolicy: { maxAttempts: 2, backoff: "1000h" },
  });
  const { code, stderr } = await attempt("kubectl", ["create", "-f", "-"], { input: JSON.stringify(invalidRun) });
  expect(code).toBe(1);
  expect(stderr).toContain('The Run "wrong" is invalid');
  expect(stderr).toMatch(/\* spec\.env\[0\]\.name: .*KRUNTIME_OUTPUTS/);
  expect(stderr).toMatch(/\* spec\.retryPolicy\.backoff: /);
  const absent = bashRun(namespace.name, "absent", "true", { workspace: { name: "nowhere" } });
  const rejected = await attempt("kubectl", ["create", "-f", "-"], { input: JSON.stringify(absent) });
  expect(rejected.stderr).toContain("there is no PersistentWorkspace nowhere");
});

test("a Run has no managedFields unless server-side apply is used, at creation or later", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("trimmed");
  await readyRuntime(client, bashRuntime(namespace.name));
  const outputFlags = ["--show-managed-fields", "-o", "json"];
  async function write(verb: readonly string[], name: string, labels: object = {}) {
    const run = bashRun(namespace.name, name, "true");
    const input = JSON.stringify({ ...run, metadata: { ...run.metadata, labels } });
    return JSON.parse(await kubectl([...verb, "-f", "-", ...outputFlags], { input }));
  }

  const apply = ["apply", "--server-side"];
  await finished(client, await write(["create"], "created"));
  const ended = JSON.parse(await kubectl(["get", "run", "created", "-n", namespace.name, ...outputFlags]));
  expect(ended.metadata).not.toHaveProperty("managedFields");
  for (const name of ["created", "applied"]) {
    expect((await write(apply, name, { a: "1", b: "1" })).metadata.labels).toEqual({ a: "1", b: "1" });
    expect((await write(apply, name, { a: "2" })).metadata.labels).toEqual({ a: "2" });
  }
});
