/** `krt` and the TypeScript SDK with Functions, and with the function Runs that users write themselves. */
import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { functions, runs, runtimes } from "#api/resources.ts";
import type { Environment } from "#cli/environment.ts";
import { systemConnect } from "#cli/system/connect.ts";
import { Capture } from "#cli/testing/capture.ts";
import { createClient } from "#clients/client.ts";
import { configMaps, persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { type ApiRequest, failure, StatusError } from "#kube/transport.ts";
import { preferApiServer, preferGateway } from "#sdk/functions/call-routes.ts";
import { callWithValue } from "#sdk/functions/values.ts";
import { NoGatewayError } from "#sdk/gateway/address.ts";
import { Gateway } from "#sdk/gateway/gateway.ts";
import { type Cluster, connect, connectGateway, type FunctionClient, type GatewayClient } from "#sdk/index.ts";
import { systemClock } from "#system/adapters.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let server: TestCluster;
let cluster: Cluster;
let gateway: GatewayClient;
beforeAll(async () => {
  server = await TestCluster.start();
  await server.create(persistentVolumeClaims, claim);
  await server.create(secrets, { metadata: { name: "db", namespace }, stringData: { password: "correct-horse" } });
  await server.create(runtimes, bashRuntime({ capacity: { resources: { runs: 32 } }, secrets: ["db"] }, "python"));
  cluster = await connect({ kubeconfig: server.cluster.kubeconfig });
  const { data } = await server.client.of(configMaps).get(gatewayAddress);
  gateway = connectGateway({ url: data?.url ?? "", ca: data?.["ca.crt"], token: await server.token() });
});
afterAll(async () => {
  await Promise.all([cluster.close(), gateway.close()]);
  await server.stop();
});

const krt = (args: string, change?: Partial<Environment>) =>
  krtInProcess(server.cluster.kubeconfig, args.split(" "), change);
const eventually = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: 60_000 });
const specOf = (inline: string): RunSpec => ({
  runtime: "python",
  source: { inlinePath: "v.py", inline },
  mode: { function: { handler: "v.handle" } },
});
const returning = (value: number) => `def handle(event): print("version ${value}"); return ${value}`;
const readsPassword = 'import os\ndef handle(event): return len(os.environ.get("PASSWORD", ""))';
const valueFrom = { secretKeyRef: { name: "db", key: "password" } };
const templateOf = async (name: string) =>
  (await server.client.of(functions).get({ name, namespace })).spec.template.spec;
const typo = "def handle(event) return 3";

async function save(path: string, content: string | Uint8Array): Promise<string> {
  const file = join(server.directory, "code", path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, content);
  return file;
}

/** Calls a function continuously while `change` runs, and returns the distinct responses and errors. */
async function responsesDuring(
  client: FunctionClient,
  name: string,
  change: () => Promise<unknown>,
  count = 3,
): Promise<unknown[]> {
  const seen = new Set<unknown>();
  const call = async () => seen.add(await client.callFunction(name).catch(String));
  let isFinished = false;
  await call();
  const callers = Array.from({ length: count }, async () => {
    while (!isFinished) await call();
    await call();
  });
  await change().finally(() => {
    isFinished = true;
  });
  await Promise.all(callers);
  return [...seen];
}

describe.each([
  ["a kubeconfig", "direct", (): FunctionClient => cluster],
  ["the gateway", "remote", (): FunctionClient => gateway],
])("the SDK with %s", (_, prefix, clientOf) => {
  test("no call fails while a Run is replaced, new code is deployed, a deployment fails, or it is rolled back", async () => {
    const client = clientOf();
    const name = `${prefix}-live`;
    await server.create(runs, { metadata: { name, namespace }, spec: specOf(returning(0)) });
    await server.until(runs, name, ({ status }) => status?.phase === "Ready");
    const deploy = (inline: string) => client.deployFunction(name, specOf(inline));
    expect(await responsesDuring(client, name, () => deploy(returning(1)))).toEqual([0, 1]);
    await expect(server.get(runs, name)).rejects.toMatchObject({ code: 404 });
    expect(await responsesDuring(client, name, () => deploy(returning(2)))).toEqual([1, 2]);
    const notReady = {
      name: "FunctionNotReadyError",
      servingRevision: 2,
      message: expect.stringContaining("SyntaxError"),
    };
    expect(await responsesDuring(client, name, () => expect(deploy(typo)).rejects.toMatchObject(notReady))).toEqual([
      2,
    ]);
    expect(await responsesDuring(client, name, () => client.rollbackFunction(name, { revision: 1 }))).toEqual([2, 1]);
    await client.deleteFunction(name);
  });

  test("a deployment warns about the settings that it removes, also after a failed deployment", async () => {
    const client = clientOf();
    const name = `${prefix}-staged`;
    const warnings: string[] = [];
    const deploy = (spec: RunSpec) => client.deployFunction(name, spec, { onWarning: (text) => warnings.push(text) });
    const mode = { function: { handler: "v.handle", callTimeout: "5m" } };
    await deploy({ ...specOf(returning(1)), mode, env: [{ name: "STAGE", value: "prod" }] });
    await expect(deploy(specOf(typo))).rejects.toThrow("SyntaxError");
    for (const version of [2, 3]) await deploy(specOf(returning(version)));
    expect(warnings).toEqual(Array(2).fill(expect.stringContaining("settings: variable STAGE, callTimeout. ")));
    await client.deleteFunction(name);
  });

  test("a deployment of code keeps the variables, requests and limits, until it removes them", async () => {
    const client = clientOf();
    const name = `${prefix}-secret`;
    const from = await save(`${name}.py`, readsPassword);
    await client.deployFunction(name, { from, env: { PASSWORD: { valueFrom }, A: "1" }, requests: { runs: 2 } });
    await client.deployFunction(name, { from, limits: { disk: "1Gi" } });
    await client.deployFunction(name, { from });
    expect(await client.callFunction(name)).toBe(13);
    expect((await templateOf(name)).resources).toEqual({ requests: { runs: 2 }, limits: { disk: "1Gi" } });
    expect((await templateOf(name)).env).toEqual([
      { name: "PASSWORD", valueFrom },
      { name: "A", value: "1" },
    ]);

    const warnings: string[] = [];
    const onWarning = (text: string) => warnings.push(text);
    await client.deployFunction(name, { from, removeEnv: ["PASSWORD"], requests: {}, limits: {} }, { onWarning });
    expect(await client.callFunction(name)).toBe(0);
    expect(warnings).toEqual([expect.stringContaining("settings: variable PASSWORD, runs request, disk limit. ")]);
    await client.deleteFunction(name);
  });

  test("a large folder is deployed, scaled, listed and deleted", async () => {
    const client = clientOf();
    const name = `${prefix}-folder`;
    await save(`${name}/data.bin`, randomBytes(300_000));
    const from = dirname(
      await save(`${name}/main.py`, "import os\ndef handle(event): return os.path.getsize('data.bin')"),
    );
    await client.deployFunction(name, { from }, { minReplicas: 1, maxReplicas: 3 });
    expect(await client.callFunction(name)).toBe(300_000);
    const { spec, status } = await client.scaleFunction(name, { replicas: 2 });
    expect([spec.autoscaling, status?.readyReplicas]).toEqual([undefined, 2]);
    expect((await client.listFunctions()).map(({ metadata }) => metadata.name)).toContain(name);
    await expect(client.rollbackFunction(name)).rejects.toThrow("has no earlier revision that was deployed");
    await expect(client.scaleFunction(name, { replicas: -1 })).rejects.toThrow("replicas");
    await expect(client.deployFunction(name, Object.assign(specOf("x"), { tiemout: "1s" }))).rejects.toThrow("tiemout");
    await client.deleteFunction(name);
    await expect(client.getFunction(name)).rejects.toMatchObject({ code: 404 });
  });
});

test("a call uses the API server if the gateway is missing or unreachable, and the gateway without the extension API", async () => {
  await cluster.deployFunction(
    "routed",
    specOf("def handle(event, context): return context.response('mine', status=event)"),
  );
  const connection = await systemConnect({ file: server.cluster.kubeconfig });
  const unreachable = new Gateway({ url: "https://localhost:1" }, async () => ({ headers: {} }), systemClock);
  onTestFinished(async () => void (await Promise.all([connection.close(), unreachable.close()])));
  const { transport } = server;
  const older = {
    ...transport,
    exchange: (request) => transport.exchange?.({ ...request, path: request.path.replace("functions.", "missing.") }),
  } as typeof transport;
  const noGateway = () => Promise.reject(new NoGatewayError("no gateway"));
  const target = { namespace, name: "routed" };
  for (const route of [
    preferGateway({ transport, clock: systemClock, gateway: noGateway }),
    preferGateway({ transport, clock: systemClock, gateway: async () => unreachable }),
    preferApiServer({ transport, clock: systemClock, gateway: noGateway }),
    preferApiServer({ transport: older, clock: systemClock, gateway: connection.gateway }),
  ]) {
    expect(await callWithValue(route, target, 200)).toBe("mine");
    await expect(callWithValue(route, target, 404)).rejects.toMatchObject({ name: "FunctionAnswerError", code: 404 });
    await expect(callWithValue(route, { namespace, name: "nothing" }, 1)).rejects.toThrow('"nothing" not found');
  }

  const neither = preferGateway({ transport: older, clock: systemClock, gateway: noGateway });
  await expect(callWithValue(neither, target, 200)).rejects.toThrow(NoGatewayError);
});

describe("krt", () => {
  test("a failed deployment shows its cause and its log, and the history leads back to working code", async () => {
    const file = await save("greet.py", returning(1));
    expect(await krt(`function deploy ${file} --replicas 2`)).toMatchObject({
      code: 0,
      out: expect.stringContaining("greet is ready"),
    });
    await save("greet.py", "print('connecting to the database')\nraise OSError('refused')");
    const failed = await krt(`function deploy ${file}`);
    expect(failed.code).toBe(1);
    expect(failed.err).toMatch(/OSError: refused.*connecting to the database.*Revision 1 is still serving calls/s);
    expect((await krt("function call greet")).out).toBe("1");
    expect((await krt("function history greet")).out).toMatch(/^1 +Serving .*\n2 +Failed .*OSError/m);
    for (const command of ["explain function greet", "describe function/greet"]) {
      expect((await krt(command)).out, command).toContain("OSError: refused");
    }

    const explained = (await krt("explain function greet")).out;
    expect(explained).toMatch(/^Function greet is still serving revision 1, but revision 2 failed to load/);
    expect(explained.match(/^.*Traceback/gm)).toEqual(["    Traceback"]);
    expect(explained).toContain("To return to revision 1, run:\n    krt function rollback greet -n default\n");
    expect(await krt("function rollback greet")).toMatchObject({
      code: 0,
      out: expect.stringContaining("now serves revision 3 (was revision 1)."),
    });
    expect((await krt("function history greet")).out).toMatch(/^3 \(was 1\) +Serving /m);
    expect((await krt("function rollback greet --to-revision 1")).err).toContain("available revisions: 2, 3 (was 1)");
    for (const command of ["function list", "get fn/greet", "get functions"]) {
      expect((await krt(command)).out, command).toMatch(/^greet +python +Deployed +2 /m);
    }

    expect((await krt("function scale greet --replicas 1")).out).toBe("Function greet has 1 replica.\n");
    expect((await krt("function delete greet")).out).toBe("Function greet deleted\n");
  });

  test("a first revision that fails is explained once, with the correct handler and without a rollback", async () => {
    const mode = { function: { handler: "v.py.handle" } };
    const advice = 'must not include the file extension; use "v.handle"';
    await expect(cluster.deployFunction("first", { ...specOf(returning(1)), mode })).rejects.toThrow(advice);
    const [explained = ""] = (await krt("explain function first")).out.split("\n\n");
    expect(explained).toMatch(/^Function first is Failed/);
    expect(explained.split(advice)).toHaveLength(2);
    expect(explained).not.toContain("rollback");
    await cluster.deleteFunction("first");
  });

  test("calls and logs report that a function is scaled to 0, and calls report that it does not exist", async () => {
    await krt(`function deploy ${await save("paused.py", returning(1))} --replicas 0`);
    const advice = expect.stringMatching(/scaled to 0 replicas.*`krt function scale paused --replicas 1`/s);
    expect(await krt("function call paused")).toMatchObject({ code: 5, err: advice });
    expect(await krt("logs function/paused")).toMatchObject({ code: 0, out: "", err: advice });
    expect(await krt("function call pased")).toMatchObject({
      code: 5,
      err: 'krt: Function "pased" not found in namespace default\n     Did you mean paused?\n',
    });
    await server.create(runs, bashRun("task", "true"));
    expect(await krt("function call task")).toMatchObject({
      code: 5,
      err: expect.stringContaining('Run "task" is not a function'),
    });
  });

  test("the followed log of a folder's function continues across a rollout, and ends with the Function", async () => {
    const folder = dirname(await save("logged/main.py", returning(1)));
    await krt(`function deploy ${folder}`);
    await krt("function call logged");
    const out = new Capture();
    const following = krt("logs -f function/logged", { out });
    await eventually(() => out.text).toContain("version 1");
    await save("logged/main.py", returning(2));
    await krt(`function deploy ${folder}`);
    await krt("function call logged");
    await eventually(() => out.text).toContain("version 2");
    await krt("delete function/logged");
    expect((await following).code).toBe(0);
    expect(out.text).toMatch(/^\[(logged-\S+)\] version 1\n\[(?!\1\])logged-\S+\] version 2\n$/);
  });

  test("a rollout that cannot start ends at --timeout, and reports what it is waiting for", async () => {
    await server.create(runtimes, bashRuntime({ replicas: 0 }, "empty"));
    const ended = await krt(`function deploy ${await save("stuck.py", returning(1))} --runtime empty --timeout 1s`);
    expect(ended).toMatchObject({ code: 3, err: expect.stringContaining("krt explain function stuck") });
    await eventually(async () => (await krt("explain function stuck")).out).toContain("Runtime empty");
  });
});

describe("a Function is not a Run", () => {
  const uidOf = async (name: string) => (await server.get(functions, name)).metadata.uid;

  test("krt cancel keeps a Function, and names the command that deletes it", async () => {
    await cluster.deployFunction("kept", specOf(returning(1)), new AbortController().signal);
    const uid = await uidOf("kept");

    expect(await krt("cancel kept")).toMatchObject({
      code: 5,
      err: expect.stringContaining("`krt function delete kept`"),
    });
    expect([await uidOf("kept"), await cluster.callFunction("kept")]).toEqual([uid, 1]);
    await cluster.deleteFunction("kept");
  });

  test("the verbs for Runs reject the name of a Function, and show how to refer to it", async () => {
    await cluster.deployFunction("bare", specOf(returning(1)));
    const commands = ["get", "describe", "explain run", "logs", "wait", "delete", "runs delete"];

    for (const command of [...commands.map((verb) => `${verb} bare`), "delete run/bare"]) {
      const rejection = { code: 5, err: expect.stringContaining("Specify function/bare") };
      expect(await krt(command), command).toMatchObject(rejection);
    }

    expect((await krt("delete function/bare")).out).toBe("Function bare deleted\n");
  });

  test("the handle of a Run does not find a Function", async () => {
    await cluster.deployFunction("handled", specOf(returning(1)));
    const run = cluster.run("handled");
    const readLog = () => Array.fromAsync(run.logs({ follow: false }));

    for (const use of [run.cancel, run.get, run.wait, run.artifacts, readLog])
      await expect(use()).rejects.toMatchObject({ code: 404 });
    expect(await cluster.callFunction("handled")).toBe(1);
    await cluster.deleteFunction("handled");
  });

  test("a deployment that a Function does not support is rejected, and keeps the Function", async () => {
    await cluster.deployFunction("limited", specOf(returning(1)));
    const uid = await uidOf("limited");
    const next = specOf(returning(2));
    const mode = { function: { handler: "v.handle", idleTimeoutSeconds: 60 } };

    await expect(cluster.deployFunction("limited", { ...next, timeout: "1h" })).rejects.toThrow("timeout");
    await expect(cluster.deployFunction("limited", { ...next, mode })).rejects.toThrow("idleTimeoutSeconds");
    await expect(cluster.deployFunction("with.dot", next)).rejects.toMatchObject({ code: 422 });
    expect([await uidOf("limited"), await cluster.callFunction("limited")]).toEqual([uid, 1]);
    await cluster.deleteFunction("limited");
  });

  test("a user who may not create Functions cannot deploy, but can use a function Run", async () => {
    const denial = failure(403, "Forbidden", "functions is forbidden", { kind: "functions" });
    const connect: Environment["connect"] = async () => {
      const connection = await systemConnect({ file: server.cluster.kubeconfig });
      const { transport } = connection.client;
      const request = <T>(apiRequest: ApiRequest) =>
        /\/functions(\/|$)/.test(apiRequest.path)
          ? Promise.reject(new StatusError(denial))
          : transport.request<T>(apiRequest);
      return { ...connection, client: createClient({ ...transport, request }) };
    };
    const run = (args: string) => krt(args, { connect });

    const deployed = await run(`function deploy ${await save("role.py", returning(1))}`);
    expect(deployed).toMatchObject({ code: 5, err: expect.stringContaining("functions is forbidden") });
    await expect(server.get(runs, "role")).rejects.toMatchObject({ code: 404 });

    await createFunctionRun("role");
    expect((await run("function call role")).out).toBe("1");
    await eventually(async () => (await run("logs role")).out).toBe("version 1\n");
    expect((await run("function list -o name")).out).toContain("run.kruntimes.io/role\n");
    expect((await run("function delete role")).code).toBe(0);
  });
});

async function createFunctionRun(name: string, runtime = "python"): Promise<void> {
  await cluster.createRun({ ...specOf(returning(1)), runtime }, { name });
  await server.until(runs, name, ({ status }) => status?.phase === "Ready");
}

describe("a function Run", () => {
  test("has the log of a function, and can be cancelled", async () => {
    await createFunctionRun("own");
    await cluster.callFunction("own");
    for await (const { message } of cluster.functionLogs("own")) if (message === "version 1") break;

    expect((await krt("cancel own")).code).toBe(0);
    expect((await cluster.run("own").wait()).status.phase).toBe("Cancelled");
  });

  test.concurrent("gives the only slot to a Function, and outlasts broken code", async () => {
    const runtime = "one-slot";
    const warnings: string[] = [];
    const deploy = (code: string) =>
      cluster.deployFunction(
        runtime,
        { ...specOf(code), runtime },
        { timeoutSeconds: 60, onWarning: (text) => warnings.push(text) },
      );
    await server.create(runtimes, bashRuntime({ capacity: { resources: { runs: 1 } } }, runtime));
    await createFunctionRun(runtime, runtime);

    await expect(deploy(typo)).rejects.toThrow("SyntaxError");
    expect(await cluster.callFunction(runtime)).toBe(1);
    expect(warnings.join()).toContain("has no free slot");

    await deploy(returning(2));
    expect(await cluster.callFunction(runtime)).toBe(2);
  });

  test.concurrent("keeps its slot if a task will free one for the Function", async () => {
    const runtime = "busy";
    await server.create(runtimes, bashRuntime({ capacity: { resources: { runs: 2 } } }, runtime));
    await createFunctionRun(runtime, runtime);
    const task = `${runtime}-task`;
    await server.create(runs, bashRun(task, "sleep infinity", { runtime }));
    await server.until(runs, task, ({ status }) => status?.phase === "Running");

    const warnings: string[] = [];
    const deployment = cluster.deployFunction(
      runtime,
      { ...specOf(typo), runtime },
      { onWarning: (text) => warnings.push(text) },
    );
    const failed = expect(deployment).rejects.toThrow("SyntaxError");
    const responses = await responsesDuring(
      cluster,
      runtime,
      async () => {
        await eventually(() => warnings.join()).toContain("waiting for a free slot");
        await cluster.run(task).cancel();
        await failed;
      },
      1,
    );
    expect(responses).toEqual([1]);
  });
});

test("a deployment of code keeps the Runtime and the parallelism that an earlier deployment chose", async () => {
  await server.create(runtimes, bashRuntime({}, "sandboxed"));
  const from = await save("placed.py", returning(1));
  const chosen = { runtime: "sandboxed", mode: { function: { parallelism: 1 } } };
  await krt(`function deploy ${from} --runtime sandboxed --parallelism 1`);

  await krt(`function deploy ${from}`);
  expect(await templateOf("placed")).toMatchObject(chosen);

  await gateway.deployFunction("placed", { from });
  expect(await templateOf("placed")).toMatchObject(chosen);
  await cluster.deleteFunction("placed");
});

test("krt and the SDK isolate a function, and a later deployment keeps it isolated", async () => {
  await server.create(runtimes, bashRuntime({ isolatedPods: { max: 4 } }, "apart"));
  const from = await save("apart.py", returning(1));
  await krt(`function deploy ${from} --runtime apart`);
  expect((await krt(`function deploy ${from} --isolated`)).out).toContain("is ready");
  expect(await cluster.callFunction("apart")).toBe(1);

  await save("apart.py", returning(2));
  expect((await krt(`function deploy ${from}`)).err).toContain("Keeping earlier settings: isolation.");
  expect(await cluster.callFunction("apart")).toBe(2);
  await eventually(async () => (await krt("function logs apart")).out).toContain("version 2");
  await cluster.deleteFunction("apart");

  await gateway.deployFunction("private", { from, runtime: "apart", isolation: "Pod" });
  expect(await templateOf("private")).toMatchObject({ isolation: "Pod" });
  await cluster.deleteFunction("private");
});

test("krt function deploy keeps what kubectl has patched in, and --remove-env removes a variable", async () => {
  const deploy = `function deploy ${await save("patched.py", readsPassword)}`;
  await krt(deploy);
  const spec = { env: [{ name: "PASSWORD", valueFrom }], priority: 5 };
  await server.client.of(functions).patch({ name: "patched", namespace }, { spec: { template: { spec } } });
  expect((await krt(`${deploy} --parallelism 2`)).err).toContain(
    "Keeping earlier settings: variable PASSWORD, priority.",
  );
  expect(await cluster.callFunction("patched")).toBe(13);

  await krt(`${deploy} --remove-env PASSWORD --env-from-secret OTHER=db:password`);
  expect(await templateOf("patched")).toMatchObject({ env: [{ name: "OTHER", valueFrom }], priority: 5 });
  await cluster.deleteFunction("patched");
});
