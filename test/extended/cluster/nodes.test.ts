/** Tests kruntimes on three nodes that enforce NetworkPolicies, and that are drained and lost. */
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connectGateway } from "#sdk/index.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { forward } from "#test/cluster/forward.ts";
import { evict, held, inPod } from "#test/cluster/inside.ts";
import { drainNode, joinNodes, nodeNames, partitionNode, powerOffNode, removeNodes } from "#test/cluster/nodes.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  podSpec,
  podsOf,
  readyRuntime,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, apply, helm, image, kubectl, nodeAddress, testNamespace, until } from "#test/cluster/support.ts";
import { inSessions, onRuns, tokenWith } from "#test/cluster/users.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { ConsolePage } from "#test/integration/support/console-page.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { freePort } from "#test/support/free-port.ts";

const client = adminClient();
const polling = { timeout: 120_000, interval: 500 };
const on = (node: string) => ({ "kubernetes.io/hostname": node });
let port: number;

// The platform starts on the first node, so its traffic to Pods on the other nodes is subject to their policies.
beforeAll(async () => {
  port = await freePort();
  const enabled = { enabled: true, resources: small };
  await installPlatform({ gateway: { ...enabled, url: `https://127.0.0.1:${port}` }, console: enabled });
  await joinNodes();
});
afterAll(() => removeNodes());

function withPodSpec(runtime: ReturnType<typeof bashRuntime>, more: object): ReturnType<typeof bashRuntime> {
  const template: Runtime["spec"]["template"] = { spec: podSpec({ ...runtime.spec.template.spec, ...more }) };
  return { ...runtime, spec: { ...runtime.spec, template } };
}

const running = ({ metadata }: Run) => until(client, runs, metadata, ({ status }) => status?.phase === "Running");

async function runWorkflow(namespace: string, name: string, workflow: string) {
  const { metadata } = await client
    .of(workflowRuns)
    .create({ metadata: { name, namespace }, spec: { workflowRef: { name: workflow } } });
  const { status } = await until(
    client,
    workflowRuns,
    metadata,
    (run) => run.status?.completionTime !== undefined,
    240_000,
  );
  return status;
}

describe("with enforced NetworkPolicies", () => {
  const cleanups: AsyncDisposable[] = [];
  let namespace: string;
  const krt = (...args: string[]) => krtInProcess(inject("kubeconfig"), [...args, "-n", namespace]);

  // The Runtime `bash` has the egress policy. The Runtime `open` shows what is reachable without that policy.
  beforeAll(async () => {
    const own = await testNamespace("policies");
    namespace = own.name;
    const volume = await volumeFor(namespace, "artifacts");
    cleanups.push(own, volume);
    const [repository, tag] = image("kruntimes-bash").split(/:(?=[^/:]*$)/);
    const common = { image: { repository, tag, pullPolicy: "IfNotPresent" }, resources: small, replicas: 1, runs: 8 };
    const values = {
      autoscaling: { enabled: false },
      artifacts: { enabled: true, size: "1Gi", storageClassName: volume.storageClassName },
      runtimes: {
        bash: { ...common, nodeSelector: on("node2"), egress: { apiServerCIDRs: [`${await nodeAddress()}/32`] } },
        open: { ...common, nodeSelector: on("node3") },
        neighbor: { ...common, nodeSelector: on("node3") },
        python: { enabled: false },
        node: { enabled: false },
      },
    };
    await helm(["install", "runtimes", "charts/kruntimes-runtimes", "-n", namespace, "--values", "-"], {
      input: JSON.stringify(values),
    });
    await apply(
      `
apiVersion: v1
kind: Service
metadata: { name: shop }
spec: { selector: { app: shop }, ports: [{ port: 80, targetPort: 8000 }] }
---
apiVersion: v1
kind: Pod
metadata: { name: shop, labels: { app: shop } }
spec:
  terminationGracePeriodSeconds: 0
  securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: shop
      image: ${image("kruntimes-python")}
      imagePullPolicy: IfNotPresent
      command: [python3, -m, http.server, --directory, /tmp]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }`,
      namespace,
    );
    await kubectl(["wait", "runtime", "--all", "-n", namespace, "--for=condition=Available", "--timeout=180s"]);
  });
  afterAll(async () => {
    // `kubectl drain` rejects bare Pods
    await kubectl(["delete", "pod", "shop", "-n", namespace, "--ignore-not-found"]);
    for (const cleanup of cleanups) await cleanup[Symbol.asyncDispose]();
  });

  const podOf = async (runtime: string) => (await podsOf(client, namespace, runtime))[0] ?? expect.unreachable();

  /** Returns the HTTP status that a program in the Runtime receives, or `blocked` if it cannot connect. */
  async function fetchFrom(runtime: string, url: string): Promise<string> {
    const { name } = (await podOf(runtime)).metadata;
    const code = await inPod(
      { namespace, name },
      `curl -sko /dev/null -w '%{http_code}' --connect-timeout 3 ${url} || true`,
    );
    return code === "000" ? "blocked" : code;
  }

  test("workflows share files and artifacts, and users can read logs and download artifacts", async () => {
    const demo = await readFile(join(import.meta.dirname, "../../../examples/data-sharing/workflow.yaml"), "utf8");
    // The second job runs on another node.
    await apply(demo.replace(/(deploy:\s+runs-on:) bash/, "$1 open"), namespace);
    const status = await runWorkflow(namespace, "demo", "ci-data-sharing-demo");
    expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");

    const script = 'echo printed; echo stored > "$KRUNTIME_ARTIFACTS_DIR/a"';
    const task = await finished(client, await client.of(runs).create(bashRun(namespace, "task", script)));
    expect(task.status?.phase).toBe("Succeeded");
    expect((await krt("logs", "task")).out).toContain("printed");
    await using directory = await mkdtempDisposable(join(tmpdir(), "krt-download-"));
    await krt("artifact", "download", "task", "a", "--to", join(directory.path, "a"));
    expect(await readFile(join(directory.path, "a"), "utf8")).toBe("stored\n");
  });

  test("sessions, functions, the gateway and the console work", async () => {
    await using direct = await openSession(
      { runtime: "bash" },
      { client, namespace, clock: systemClock, random: systemRandom },
    );
    expect((await direct.exec("echo direct")).stdout).toBe("direct\n");

    const handler = {
      source: { inlinePath: "greet.sh", inline: 'handle() { echo -n "hello $(cat)"; }' },
      mode: { function: { handler: "greet.handle" } },
    };
    const { metadata } = await client.of(runs).create(bashRun(namespace, "greet", "", handler));
    await until(client, runs, metadata, ({ status }) => status?.phase === "Ready");
    const token = await tokenWith(namespace, "user", [
      onRuns("create", "get", "watch", "patch", "call"),
      inSessions,
      { apiGroups: ["logs.kruntimes.io"], resources: ["runs/log"], verbs: ["get"] },
    ]);
    const address = await findGateway(client);
    {
      using _ = await forward("gateway", port);
      await using gateway = await connectGateway({ ...address, namespace, token });
      expect(await gateway.callFunction("greet", 1)).toBe("hello 1");
      await using session = await gateway.openSession({ runtime: "bash" });
      expect((await session.exec("echo in")).stdout).toBe("in\n");
    }

    await client.of(runs).delete(metadata);

    const consolePort = await freePort();
    using _ = await forward("console", consolePort);
    await finished(client, await client.of(runs).create(bashRun(namespace, "shown", "echo for the console")));
    const page = new ConsolePage(consolePort, {
      ca: address.ca ?? "",
      servername: `${release}-console.${platformNamespace}.svc`,
    });
    await page.logIn(token);
    const live = await page.live();
    expect(await live.log(namespace, "shown")).toMatchObject([{ message: "for the console" }]);
    live.close();
  });

  test("Pods on other nodes can reach the gateway, the console and the metrics of each component", async () => {
    const service = (name: string) => `${release}-${name}.${platformNamespace}.svc`;
    for (const name of ["gateway", "console"])
      expect(await fetchFrom("open", `https://${service(name)}/`), name).not.toBe("blocked");
    for (const name of ["scheduler", "controller", "webhook", "run-extension-api", "gateway", "console"]) {
      expect(await fetchFrom("open", `http://${service(`${name}-metrics`)}:8080/metrics`), name).toBe("200");
    }
  });

  test("a program cannot reach the agent of another Runtime, on its own node or on another node", async () => {
    const agents = await Promise.all(["neighbor", "bash"].map(async (name) => (await podOf(name)).status?.podIP));
    const urls = agents.flatMap((ip) => [`http://${ip}:10843/metrics`, `https://${ip}:10845/`]);
    for (const url of urls) expect(await fetchFrom("open", url), url).toBe("blocked");

    // The policy that the manual recommends for Prometheus shows that the agents were listening.
    const ingress = [
      { from: [{ podSelector: { matchLabels: { "kruntimes.io/runtime": "open" } } }], ports: [{ port: 10843 }] },
    ];
    const spec = { podSelector: { matchExpressions: [{ key: "kruntimes.io/runtime", operator: "Exists" }] }, ingress };
    await apply(
      JSON.stringify({ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "scrape" }, spec }),
      namespace,
    );
    for (const ip of agents)
      await expect.poll(() => fetchFrom("open", `http://${ip}:10843/metrics`), polling).toBe("200");
  });

  test("with the chart's egress policy, a program cannot reach other Services", async () => {
    const ip = await kubectl(["get", "service", "shop", "-n", namespace, "-o", "jsonpath={.spec.clusterIP}"]);
    await expect.poll(() => fetchFrom("open", `http://${ip}/`), polling).toBe("200");
    const shop = await client.of(pods).get({ namespace, name: "shop" });
    for (const url of [`http://${ip}/`, `http://${shop.status?.podIP}:8000/`])
      expect(await fetchFrom("bash", url), url).toBe("blocked");
  });
});

test("draining each node in turn under load fails no Run and no workflow job", async () => {
  await using own = await testNamespace("drain");
  const namespace = own.name;
  const spread = {
    maxSkew: 1,
    topologyKey: "kubernetes.io/hostname",
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: { "kruntimes.io/runtime": "bash" } },
  };
  await readyRuntime(
    client,
    withPodSpec(bashRuntime(namespace, { replicas: 3 }), { topologySpreadConstraints: [spread] }),
  );
  // A job needs its Pod between its steps, when the Pod has no Run.
  const steps = ["echo a > file; sleep 3", "sleep 3", "grep a file"].map((run, n) => ({ name: `s${n}`, run }));
  const jobs = Object.fromEntries(["a", "b", "c"].map((name) => [name, { "runs-on": "bash", steps }]));
  await apply(
    JSON.stringify({
      apiVersion: "kruntimes.io/v1alpha1",
      kind: "Workflow",
      metadata: { name: "load" },
      spec: { jobs },
    }),
    namespace,
  );

  let isDraining = true;
  async function repeat(work: (n: number) => Promise<{ readonly phase?: string } | undefined>) {
    const results = [];
    while (isDraining) results.push(await work(results.length).catch((error: unknown) => ({ phase: String(error) })));
    return results;
  }

  const task = async (name: string) =>
    (await finished(client, await client.of(runs).create(bashRun(namespace, name, "sleep 2")), 240_000)).status;
  const load = Promise.all([
    repeat((n) => task(`task-${n}`)),
    repeat((n) => runWorkflow(namespace, `first-${n}`, "load")),
    repeat((n) => runWorkflow(namespace, `second-${n}`, "load")),
  ]);
  try {
    await expect.poll(async () => (await client.of(runs).list({ namespace })).items.length, polling).toBeGreaterThan(6);
    for (const node of nodeNames) await drainNode(node);
  } finally {
    isDraining = false;
  }

  expect((await load).flat().filter((status) => status?.phase !== "Succeeded")).toEqual([]);
  const { items } = await client.of(runs).list({ namespace });
  expect(items.filter(({ status }) => status?.attempt !== 1)).toEqual([]);
  await expect.poll(async () => (await podsOf(client, namespace, "bash")).length, polling).toBe(3);
});

test("a busy Pod on a cordoned node is replaced, and can be evicted only after the drain timeout", async () => {
  await using own = await testNamespace("cordon");
  const namespace = own.name;
  const prefer = {
    weight: 100,
    preference: { matchFields: [{ key: "metadata.name", operator: "In", values: ["node3"] }] },
  };
  const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [prefer] } };
  const [pod] = await readyRuntime(
    client,
    withPodSpec(bashRuntime(namespace, { drain: { timeout: "15s" } }), { affinity }),
  );
  const { name } = pod?.metadata ?? expect.unreachable();
  const node = pod?.spec.nodeName ?? "";
  const long = await running(await client.of(runs).create(bashRun(namespace, "long", held)));
  expect((await evict(namespace, name)).stderr).toContain("disruption budget");

  await kubectl(["cordon", node]);
  try {
    const { metadata } = await until(
      client,
      pods,
      { namespace, name },
      (one) => one.metadata.annotations?.["kruntimes.io/draining"] !== undefined,
    );
    expect(metadata.labels).not.toHaveProperty(["kruntimes.io/evictable"]);
    const later = await client.of(runs).create(bashRun(namespace, "later", "true"));
    await expect.poll(async () => (await evict(namespace, name)).code, polling).toBe(0);
    const { status } = await finished(client, later, 120_000);
    expect(status?.phase).toBe("Succeeded");
    expect(status?.assignedPod).not.toBe(name);
    expect((await finished(client, long)).status).toMatchObject({ phase: "Failed", reason: "PodEvicted" });
  } finally {
    await kubectl(["uncordon", node]);
  }
});

test("losing a node or partitioning it never starts an attempt twice", async () => {
  // Keep the platform on the node that survives. Its own failover has separate tests.
  await kubectl(["cordon", "node2", "node3"]);
  for (const node of ["node2", "node3"] as const)
    await kubectl(["drain", node, "--delete-emptydir-data", "--timeout=3m", "--pod-selector=!kruntimes.io/runtime"]);
  await kubectl(["uncordon", "node2", "node3"]);

  await using own = await testNamespace("lost");
  const namespace = own.name;
  await using volume = await volumeFor(namespace, "starts");
  await apply([claimOf(namespace, "starts", volume)]);
  const runtimeOn = (node: string) => {
    const runtime = bashRuntime(namespace, {}, node);
    const prefer = {
      weight: 100,
      preference: { matchFields: [{ key: "metadata.name", operator: "In", values: [node] }] },
    };
    return withPodSpec(runtime, {
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [prefer] } },
      tolerations: [
        { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute", tolerationSeconds: 1 },
      ],
      volumes: [{ name: "starts", persistentVolumeClaim: { claimName: "starts" } }],
      containers: [
        { ...runtime.spec.template.spec.containers[0], volumeMounts: [{ name: "starts", mountPath: "/starts" }] },
      ],
    });
  };

  const [partitioned, poweredOff] = (
    await Promise.all(["node2", "node3"].map((node) => readyRuntime(client, runtimeOn(node))))
  ).flat();
  expect([partitioned?.spec.nodeName, poweredOff?.spec.nodeName]).toEqual(["node2", "node3"]);

  // All nodes share this machine's disk, so a partitioned node still records its starts.
  const starts = async () =>
    (await readFile(join(volume.path ?? "", "log"), "utf8").catch(() => "")).split("\n").filter(Boolean).sort();
  const start = (runtime: string, kind: string, script: string, maxAttempts: number) =>
    client
      .of(runs)
      .create(
        bashRun(
          namespace,
          `${runtime}-${kind}`,
          `echo ${runtime}-${kind} $KRUNTIME_ATTEMPT >> /starts/log; ${script}`,
          { runtime, retryPolicy: { maxAttempts, backoff: "100ms" } },
        ),
      );
  const both = (kind: string, script: string, maxAttempts = 1) =>
    Promise.all(["node2", "node3"].map((runtime) => start(runtime, kind, script, maxAttempts)));
  const once = await both("once", held);
  const again = await both("again", `test $KRUNTIME_ATTEMPT = 2 || { ${held}; }`, 2);
  await expect.poll(starts, polling).toHaveLength(4);

  await Promise.all([partitionNode("node2"), powerOffNode("node3")]);
  // The scheduler assigns these Runs to the Pods that still look ready.
  const late = await both("late", "true");
  const outcomes = () =>
    Promise.all([...once, ...again, ...late].map(async (run) => (await finished(client, run, 240_000)).status));
  const ended = await outcomes();
  const lost = { phase: "Failed", reason: "NodeLost", attempt: 1 };
  const [retried, rescheduled] = [2, 1].map((attempt) => ({ phase: "Succeeded", attempt }));
  expect(ended).toMatchObject([lost, lost, retried, retried, rescheduled, rescheduled]);

  // When the nodes return, their agents find outdated assignments.
  await joinNodes();
  const old = [partitioned, poweredOff].map((pod) => pod?.metadata.name);
  const remaining = async () =>
    (await client.of(pods).list({ namespace })).items.filter(({ metadata }) => old.includes(metadata.name));
  await expect.poll(remaining, polling).toEqual([]);
  expect(await outcomes()).toEqual(ended);
  expect(await starts()).toEqual(
    ["node2", "node3"].flatMap((node) => ["again 1", "again 2", "late 1", "once 1"].map((one) => `${node}-${one}`)),
  );
});
