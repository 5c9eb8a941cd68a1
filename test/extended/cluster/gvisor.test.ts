/** `.ci/full gvisor`: every kind of work in Pods that run in gVisor, without annotations or special settings. */
import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connectGateway } from "#sdk/index.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { forward } from "#test/cluster/forward.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  podSpec,
  podsOf,
  readyPods,
  small,
} from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, apply, image, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { onRuns, tokenWith } from "#test/cluster/users.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { freePort } from "#test/support/free-port.ts";
import { objectsOfGuide } from "#test/support/guide-objects.ts";

const client = adminClient();
const cleanup = new AsyncDisposableStack();
const polling = { timeout: 120_000, interval: 500 };
let namespace = "";
/** Holds the Runtimes whose Pods cannot start. */
let broken = "";
let directory = "";
let gatewayPort = 0;

function sandboxed(inNamespace: string, name: string, change: Partial<Runtime["spec"]>, runtimeClassName = "gvisor") {
  const containers = [
    { name: "runtime", image: image("kruntimes-python"), imagePullPolicy: "IfNotPresent", resources: small },
  ];
  return bashRuntime(inNamespace, { template: { spec: podSpec({ runtimeClassName, containers }) }, ...change }, name);
}

beforeAll(async () => {
  script("gvisor.sh");
  gatewayPort = await freePort();
  await installPlatform({ gateway: { enabled: true, resources: small, url: `https://127.0.0.1:${gatewayPort}` } });
  directory = cleanup.adopt(await mkdtemp(join(tmpdir(), "krt-gvisor-")), (path) => rm(path, { recursive: true }));
  namespace = cleanup.use(await testNamespace("gvisor")).name;
  broken = cleanup.use(await testNamespace("unready")).name;
  await apply([claimOf(namespace, "artifacts", cleanup.use(await volumeFor(namespace, "artifacts")))]);
  const noHandler = {
    apiVersion: "node.k8s.io/v1",
    kind: "RuntimeClass",
    metadata: { name: broken },
    handler: "absent",
  };
  await apply([noHandler]);
  cleanup.defer(async () => void (await kubectl(["delete", "runtimeclass", broken])));

  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
  const onlyIsolated = { replicas: 0, isolatedPods: { warm: 1 } };
  // The Pods that cannot start are created now, because they are reported only after a minute.
  await apply([
    sandboxed(namespace, "bash", { artifactStore, confinement: "BestEffort" }),
    sandboxed(namespace, "untrusted", { ...onlyIsolated, artifactStore }),
    sandboxed(broken, "no-landlock", { confinement: "Required" }),
    sandboxed(broken, "no-class", onlyIsolated, "absent"),
    sandboxed(broken, "no-handler", onlyIsolated, broken),
    sandboxed(broken, "no-interpreter", { ...onlyIsolated, server: { command: ["absent"] } }),
  ]);
  await readyPods(client, namespace, "bash", 1);
});
afterAll(() => cleanup.disposeAsync());

async function krt(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await krtInProcess(inject("kubeconfig"), ["-n", namespace, ...args]);
  expect(code, out + err).toBe(0);
  return out;
}

async function succeeded(...args: Parameters<typeof bashRun>) {
  const { status } = await finished(client, await client.of(runs).create(bashRun(...args)));
  expect(status?.phase, status?.message).toBe("Succeeded");
  return status;
}

const session = (options: Parameters<typeof openSession>[0]) =>
  openSession(options, { client, namespace, clock: systemClock, random: systemRandom });

test("an isolated task runs in gVisor, and its outputs, log and artifact are available", async () => {
  const source = `dmesg | head -1
    head -c 3000000 /dev/urandom > "$KRUNTIME_ARTIFACTS_DIR/data"
    echo "digest=$(sha256sum < "$KRUNTIME_ARTIFACTS_DIR/data" | cut -c1-64)" > "$KRUNTIME_OUTPUTS"`;
  const status = await succeeded(namespace, "task", source, { runtime: "untrusted", isolation: "Pod" });
  expect(await krt("logs", "task")).toContain("Starting gVisor");

  const file = join(directory, "data");
  await krt("artifact", "download", "task", "data", "--to", file);
  const digest = createHash("sha256").update(await readFile(file));
  expect(digest.digest("hex")).toBe(status?.outputs?.digest);
  const ordinary = (await podsOf(client, namespace, "bash")).filter(({ spec }) => !spec.runtimeClassName);
  expect(ordinary, "a Pod in gVisor serves the download").toEqual([]);
});

test("the manual's Runtime for untrusted code runs a task with the image that it names", async () => {
  await using own = await testNamespace("untrusted");
  const runtime = (await objectsOfGuide("concepts/isolation.md")).find(({ kind }) => kind === "Runtime");
  // The node is too small for the manual's four warm Pods.
  const spec = { ...runtime?.spec, isolatedPods: { max: 1 } };
  await apply(JSON.stringify({ ...runtime, spec }), own.name);

  const source = "dmesg | grep gVisor && python3 --version";
  await succeeded(own.name, "task", source, { runtime: "untrusted", isolation: "Pod" });
});

test("the steps of a job share files and links", async () => {
  const steps = [
    { name: "write", run: "mkdir src; echo content > src/file; ln -s src/file link; git init -q .; git add ." },
    { name: "read", run: 'test "$(cat link)" = content && git diff --quiet' },
  ];
  const spec = { jobs: { build: { "runs-on": "bash", steps } } };
  const { metadata } = await client.of(workflowRuns).create({ metadata: { name: "sharing", namespace }, spec });
  const { status } = await until(client, workflowRuns, metadata, (run) => run.status?.completionTime !== undefined);
  expect(status?.phase, JSON.stringify(status?.jobs)).toBe("Succeeded");
});

test("a GitHub workflow passes variables, background processes and artifacts on", async () => {
  const file = join(directory, "ci.yml");
  const build = [
    { run: 'tail -f /dev/null & echo "SERVER=$!" >> "$GITHUB_ENV"' },
    { run: 'kill -0 "$SERVER"; echo hello > words' },
    { uses: "actions/upload-artifact@v4", with: { name: "words", path: "words" } },
  ];
  const check = [{ uses: "actions/download-artifact@v4", with: { name: "words" } }, { run: 'echo "got $(cat words)"' }];
  const jobs = {
    build: { "runs-on": "bash", steps: build },
    check: { "runs-on": "bash", needs: "build", steps: check },
  };
  await writeFile(file, JSON.stringify({ on: "push", jobs }));
  expect(await krt("workflow", "run", "-f", file, "--follow")).toContain("got hello");
});

test("the agent and the programs of a session see each other's changes at once, and terminals work", async () => {
  await using lab = await session({ runtime: "untrusted", isolation: "Pod" });
  // Versions of the same size in quick succession would reveal a cache that relies on sizes or times.
  for (const version of ["1", "2", "3"]) {
    await lab.writeFile("deep/file", `agent ${version}`);
    const { stdout } = await lab.exec(`cat deep/file; printf 'shell ${version}' 1<> deep/file`);
    expect(stdout).toBe(`agent ${version}`);
    expect(Buffer.from(await lab.readFile("deep/file")).toString()).toBe(`shell ${version}`);
    await lab.exec("rm -r deep");
    await expect(lab.readFile("deep/file")).rejects.toThrow();
  }

  await lab.exec("ln -s /var/run/secrets/kubernetes.io/serviceaccount outside");
  await expect(lab.readFile("outside/ca.crt")).rejects.toThrow(/link|outside/);

  const terminal = lab.spawn(["stty", "size"], { terminal: { columns: 101, rows: 33 } });
  let printed = "";
  for await (const { data } of terminal.output) printed += data.toString();
  expect(printed.trim()).toBe("33 101");
});

test("a daemon without a parent or an environment ends with its Run", async () => {
  const daemon = "(setsid env -i sh -c 'echo pid=$$ > pid; exec sleep 600' >/dev/null 2>&1 &)";
  const source = `${daemon}; until [ -s pid ]; do sleep 0.1; done; cat pid > "$KRUNTIME_OUTPUTS"`;
  const pid = (await succeeded(namespace, "daemon", source))?.outputs?.pid;
  await succeeded(namespace, "after", `for i in {1..300}; do kill -0 ${pid} || exit 0; sleep 0.1; done; exit 1`);
});

test("Python, JavaScript and shell functions handle calls, also after the agent restarts", async () => {
  using _ = await forward("gateway", gatewayPort);
  const token = await tokenWith(namespace, "caller", [onRuns("call")]);
  await using gateway = connectGateway({ ...(await findGateway(client)), namespace, token });
  const handlers = {
    py: "def handle(event):\n    return f'hello {event}'",
    mjs: "export const handle = (event) => 'hello ' + event",
    sh: 'handle() { echo -n "hello $(cat)"; }',
  };
  // The image has no Node.js, so the JavaScript function borrows the executor's copy.
  const node = 'exec /kruntimes/lib/ld.so --library-path /kruntimes/lib /kruntimes/node "$@"';
  await succeeded(namespace, "node", `printf '#!/bin/sh\\n%s' '${node}' > /var/tmp/node; chmod +x /var/tmp/node`);
  const env = [{ name: "PATH", value: "/var/tmp:/usr/local/bin:/usr/bin:/bin" }];
  for (const [name, inline] of Object.entries(handlers)) {
    const source = { inlinePath: `greet.${name}`, inline };
    const spec = { source, env, mode: { function: { handler: "greet.handle" } } };
    const { metadata } = await client.of(runs).create(bashRun(namespace, name, "", spec));
    const { status } = await until(client, runs, metadata, (run) => /Ready|Failed/.test(run.status?.phase ?? ""));
    expect(status?.phase, status?.message).toBe("Ready");
  }

  const callAll = () => Promise.all(Object.keys(handlers).map((name) => gateway.callFunction(name, 1).then(String)));
  expect(await callAll()).toEqual(["hello 1", "hello 1", "hello 1"]);

  const pod = (await client.of(runs).get({ namespace, name: "py" })).status?.assignedPod ?? "";
  await kubectl(["exec", "-n", namespace, pod, "-c", "runtimed", "--", "sh", "-c", "kill 1"]);
  const restarts = ["get", "pod", "-n", namespace, pod, "-o", "jsonpath={..initContainerStatuses[-1].restartCount}"];
  await expect.poll(() => kubectl(restarts), polling).toBe("1");
  await expect.poll(callAll, polling).toEqual(["hello 1", "hello 1", "hello 1"]);
});

test("the conditions and krt doctor explain isolated Pods that never become ready", async () => {
  const causes = {
    "no-class": /RuntimeClass "absent" not found.* Create the RuntimeClass/,
    "no-handler": /has not started its containers.* the handler of RuntimeClass/,
    "no-interpreter": /its agent cannot use the executor/,
  };
  for (const [name, cause] of Object.entries(causes)) {
    const isDegraded = ({ status }: Runtime) => findCondition(status?.conditions, "Degraded")?.status === "True";
    const { status } = await until(client, runtimes, { namespace: broken, name }, isDegraded);
    expect(findCondition(status?.conditions, "Degraded")?.message).toMatch(cause);
    expect(findCondition(status?.conditions, "Available")?.status).toBe("False");
  }

  const doctor = (inNamespace: string) => krtInProcess(inject("kubeconfig"), ["doctor", "-n", inNamespace]);
  const { code, out } = await doctor(broken);
  expect(code).toBe(1);
  for (const cause of Object.values(causes)) expect(out).toMatch(cause);
  expect(out).toMatch(/the kubelet reports: .*no runtime for "absent" is configured/);
  expect((await doctor(namespace)).out).toContain("Runtimes: 2 available");
});

test("without Landlock, BestEffort reports that Runs are not confined, and Required has no ready Pod", async () => {
  const reports =
    (type: string) =>
    ({ status }: Runtime) =>
      findCondition(status?.conditions, type)?.reason === "LandlockUnavailable";
  await until(client, runtimes, { namespace, name: "bash" }, reports("Confined"));
  const required = await until(client, runtimes, { namespace: broken, name: "no-landlock" }, reports("Degraded"));
  expect(required.status?.readyReplicas).toBe(0);
});
