/** E2B's published JavaScript SDKs against a local cluster, with one URL for all requests. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir } from "node:fs/promises";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Sandbox, type SandboxOpts } from "@e2b/code-interpreter";
import { Template } from "e2b";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { encodeE2bKey } from "#api/gateway/e2b.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { startReplica } from "../e2b/replica.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

interface AccessReview {
  readonly spec: { uid?: string; extra?: { assertion: string[] }; resourceAttributes: { name: string } };
}

let cluster: TestCluster;
let sandbox: Sandbox;

beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({}, "python"));
  const { out } = await krtInProcess(join(cluster.directory, "kubeconfig"), ["e2b", "env"]);
  const variables = Object.fromEntries([...out.matchAll(/^export (\w+)='(.*)'$/gm)].map((match) => match.slice(1)));
  // Without these variables, the SDK would contact E2B itself.
  expect(variables).toEqual({
    E2B_API_KEY: expect.stringMatching(/^e2b_[0-9a-f]+$/),
    E2B_DOMAIN: expect.stringMatching(/^localhost:\d+$/),
    E2B_API_URL: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/),
    E2B_SANDBOX_URL: variables.E2B_API_URL,
  });
  for (const [name, value] of Object.entries<string>(variables)) vi.stubEnv(name, value);
  sandbox = await Sandbox.create({ envs: { GREETING: "hello" } });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster.stop();
});

async function create(options: SandboxOpts = {}): Promise<Sandbox> {
  const created = await Sandbox.create(options);
  onTestFinished(async () => void (await Sandbox.kill(created.sandboxId)));
  return created;
}

const at = (port: number) => ({ apiUrl: `http://127.0.0.1:${port}`, sandboxUrl: `http://127.0.0.1:${port}` });

describe("commands", () => {
  test("have the sandbox's variables, and start in the home directory or in any other directory", async () => {
    const { stdout } = await sandbox.commands.run('[ "$PWD" = ~ ] && echo $GREETING $NAME', { envs: { NAME: "you" } });
    expect(stdout).toBe("hello you\n");
    expect((await sandbox.commands.run("pwd", { cwd: "/usr" })).stdout).toBe("/usr\n");
    await expect(sandbox.commands.run("echo no >&2; exit 3")).rejects.toMatchObject({ exitCode: 3, stderr: "no\n" });
    await expect(sandbox.commands.run("true", { cwd: "missing" })).rejects.toThrow("could not start the command");
  });

  test("deliver all of a large output", async () => {
    expect((await sandbox.commands.run("head -c 3000000 /dev/zero")).stdout).toHaveLength(3_000_000);
  });

  test("outlive their client, and can be listed and killed by their real process ID", async () => {
    const command = await sandbox.commands.run("echo $$; sleep 600", { background: true, cwd: "/" });
    await expect.poll(() => command.stdout).toBe(`${command.pid}\n`);
    await command.disconnect();
    const config = { pid: command.pid, cmd: "/bin/bash", args: ["-l", "-c", "echo $$; sleep 600"] };
    expect(await sandbox.commands.list()).toContainEqual(expect.objectContaining(config));
    await expect(sandbox.commands.sendStdin(command.pid, "text")).rejects.toThrow("does not accept input");
    const attached = await sandbox.commands.connect(command.pid);
    expect(await attached.kill()).toBe(true);
    await expect(attached.wait()).rejects.toMatchObject({ exitCode: -1 });
    expect(await attached.kill()).toBe(false);
  });

  test("are killed at their timeout", async () => {
    await expect(sandbox.commands.run("sleep 601", { timeoutMs: 300 })).rejects.toMatchObject({ name: "TimeoutError" });
    await expect.poll(async () => JSON.stringify(await sandbox.commands.list())).not.toContain("sleep 601");
  });

  test("run on a terminal that can be resized", async () => {
    let screen = "";
    const onData = (data: Uint8Array) => {
      screen += Buffer.from(data);
    };

    const terminal = await sandbox.pty.create({ cols: 80, rows: 24, onData });
    await sandbox.pty.resize(terminal.pid, { cols: 111, rows: 33 });
    await sandbox.pty.sendInput(terminal.pid, Buffer.from("stty size; exit\n"));
    await terminal.wait();
    expect(screen).toContain("33 111");
  });
});

describe("files", () => {
  test.for(["the home directory", "another directory"])(
    "in %s can be written, listed, moved and removed",
    async (location) => {
      const { files } = sandbox;
      const directory = location === "the home directory" ? "/home/user/it's $HOME" : `${cluster.directory}/it's $HOME`;
      const data = randomBytes(1_500_000);
      await files.write([
        { path: `${directory}/a/large`, data: new Uint8Array(data).buffer },
        { path: `${directory}/empty`, data: "" },
      ]);
      await sandbox.commands.run("ln -s /bin/sh link", { cwd: directory });
      expect(await files.list(directory, { depth: 2 })).toMatchObject([
        { name: "a", type: "dir", owner: "user" },
        { path: `${directory}/a/large`, type: "file", size: data.length },
        { name: "empty", size: 0 },
        { name: "link", symlinkTarget: "/bin/sh" },
      ]);
      await files.rename(`${directory}/a/large`, `${directory}/b/moved`);
      expect(data.equals(await files.read(`${directory}/b/moved`, { format: "bytes" }))).toBe(true);
      expect(await files.makeDir(`${directory}/b`)).toBe(false);
      await expect(files.read(`${directory}/a/large`)).rejects.toMatchObject({ name: "FileNotFoundError" });
      await expect(files.write(`${directory}/b`, new Uint8Array(data).buffer)).rejects.toMatchObject({
        name: "InvalidArgumentError",
      });
      await files.remove(directory);
      expect(await files.exists(directory)).toBe(false);
    },
  );

  test.for(["inside", "outside", "linked", "reserved"] as const)(
    "accept a path that is %s in every operation",
    async (kind) => {
      const { files, commands } = sandbox;
      const outside = join(cluster.directory, kind);
      await mkdir(outside);
      await commands.run(`ln -s ${outside} link-${kind}`);
      const directory = `${{ inside: "~", outside, linked: "link-linked", reserved: ".kruntimes" }[kind]}/watched`;
      await expect(files.watchDir(directory, () => {})).rejects.toMatchObject({ name: "FileNotFoundError" });
      await files.write(`${directory}/sub/old`, "text");
      expect(await files.read(`${directory}/sub/old`)).toBe("text");
      expect(await files.list(directory)).toMatchObject([{ name: "sub" }]);
      const events: string[] = [];
      const watch = await files.watchDir(directory, ({ type, name }) => void events.push(`${type} ${name}`), {
        recursive: true,
      });
      await files.makeDir(`${directory}/new é`);
      await expect.poll(() => events).toEqual(["create new é"]);
      await commands.run("echo more >> sub/old", { cwd: directory });
      await expect.poll(() => events).toContain("write sub/old");
      await files.rename(`${directory}/sub/old`, `${directory}/moved`);
      await expect.poll(() => events).toEqual(expect.arrayContaining(["remove sub/old", "create moved"]));
      await watch.stop();
      await files.remove(directory);
      expect(await files.exists(directory)).toBe(false);
    },
  );
});

describe("envs", () => {
  test("are not readable in the Run, and reach interpreters when they start, also after a pause", async () => {
    const own = await create({ envs: { MODEL_KEY: "made-up-value", PYTHONPATH: "/made-up" } });
    expect(JSON.stringify(await cluster.get(runs, own.sandboxId))).not.toMatch(/made-up|MODEL_KEY/);
    const code = "import os, sys; '/made-up' in sys.path and os.environ['MODEL_KEY']";
    const results = await Promise.all([own.runCode(code), own.runCode(code)]);
    expect(results.map(({ text }) => text)).toEqual(["made-up-value", "made-up-value"]);
    expect(await own.listCodeContexts()).toMatchObject([{ id: "python" }, { id: "javascript" }]);
    await own.restartCodeContext("python");
    expect((await own.runCode("os")).error?.name).toBe("NameError");
    await own.pause();
    await own.connect();
    expect((await own.runCode(code, { context: await own.createCodeContext() })).text).toBe("made-up-value");
  });

  test("that cannot be decrypted fail commands, but not file operations", async () => {
    await using withOtherKey = await startReplica(cluster);
    const connected = await Sandbox.connect(sandbox.sandboxId, at(withOtherKey.port));
    await expect(connected.commands.run("true")).rejects.toThrow("could not decrypt the envs");
    expect(await connected.files.exists("/usr")).toBe(true);
  });

  test("cannot be copied to another sandbox", async () => {
    const other = await create();
    const { annotations } = (await cluster.get(runs, sandbox.sandboxId)).metadata;
    await cluster.client.of(runs).patch({ namespace, name: other.sandboxId }, { metadata: { annotations } });
    await expect(other.commands.run("true")).rejects.toThrow("could not decrypt the envs");
  });
});

test("the code interpreter keeps variables in contexts, and is interrupted at the client's timeout", async () => {
  expect((await sandbox.runCode("word = 'yes'; print(word); word")).toJSON()).toMatchObject({
    logs: { stdout: ["yes\n"] },
    results: [{ text: "yes" }],
  });
  await expect(sandbox.runCode("while True: pass", { timeoutMs: 300 })).rejects.toMatchObject({ name: "TimeoutError" });
  expect((await sandbox.runCode("word")).text).toBe("yes");
  const context = await sandbox.createCodeContext({ language: "javascript" });
  expect(context.cwd).toBe("/home/user");
  expect((await sandbox.runCode("word", { context })).error).toMatchObject({ name: "ReferenceError" });
  await expect(sandbox.createCodeContext({ cwd: "missing" })).rejects.toThrow(/400.*\/home\/user\/missing/);
  await sandbox.removeCodeContext(context);
  await expect(sandbox.runCode("1", { context })).rejects.toMatchObject({ name: "NotFoundError" });
});

describe("a sandbox", () => {
  test("is listed by its metadata until it is killed, which also ends its commands", async () => {
    const metadata = { "a key": "50% & more" };
    const first = await create({ metadata });
    const second = await create({ metadata });
    const pages = Sandbox.list({ query: { metadata }, limit: 1 });
    expect(await pages.nextItems()).toMatchObject([{ sandboxId: second.sandboxId, metadata }]);
    expect(await pages.nextItems()).toMatchObject([{ sandboxId: first.sandboxId, state: "running" }]);
    expect(pages.hasNext).toBe(false);
    const command = await first.commands.run("sleep 600", { background: true });
    await first.kill();
    await expect(command.wait()).rejects.toThrow(/sandbox/i);
    expect(await first.isRunning()).toBe(false);
    expect(await Sandbox.list({ query: { metadata } }).nextItems()).toHaveLength(1);
  });

  test("ends at its timeout, or is paused with its files if it asks for that", async () => {
    const ending = await create();
    const pausing = await create({ lifecycle: { onTimeout: "pause" } });
    await pausing.files.write("kept", "yes");
    await Promise.all([ending.setTimeout(0), pausing.setTimeout(0)]);
    expect((await cluster.finished(ending.sandboxId)).status?.phase).toBe("Timeout");
    await expect.poll(async () => (await pausing.getInfo()).state).toBe("paused");
    await pausing.connect();
    expect((await pausing.commands.run("cat ~/kept")).stdout).toBe("yes");
  });

  test("with autoResume is resumed by concurrent requests, during and after a pause", async () => {
    const own = await create({
      lifecycle: { onTimeout: "pause", autoResume: true },
      network: { allowPublicTraffic: false },
    });
    const name = own.sandboxId;
    await own.files.write("kept", "yes");
    const read = () => Promise.all([1, 2, 3].map(() => own.files.read("kept")));
    await cluster.client.of(runs).patch({ namespace, name }, { spec: { paused: true } });
    expect(await read()).toEqual(["yes", "yes", "yes"]);
    await own.setTimeout(0);
    await expect.poll(async () => (await own.getInfo()).state).toBe("paused");
    expect(await own.isRunning()).toBe(true);
    const headers = { "e2b-sandbox-id": name, "e2b-sandbox-port": new URL(`${process.env.E2B_API_URL}`).port };
    expect((await fetch(`${process.env.E2B_API_URL}`, { headers })).status).toBe(403);
    expect(await own.getInfo()).toMatchObject({ state: "paused", lifecycle: { autoResume: true } });
    expect(await read()).toEqual(["yes", "yes", "yes"]);
    await own.pause();
    await fetch(`${process.env.E2B_API_URL}`, {
      headers: { ...headers, "e2b-traffic-access-token": `${own.trafficAccessToken}` },
    });
    expect((await own.getInfo()).state).toBe("running");
    await expect(own.commands.run("true", { cwd: "/workspace" })).rejects.toThrow("has no isolated Pod");
  });

  test.for(["connect", "setTimeout"])("whose pause has failed is not paused by %s()", async (method) => {
    const own = await create();
    const name = own.sandboxId;
    await own.commands.run(`mkdir -p ${"too-deep/".repeat(110)}`);
    await cluster.client.of(runs).patch({ namespace, name }, { spec: { paused: true } });
    await expect.poll(async () => (await cluster.get(runs, name)).status?.reason).toBe("PauseFailed");
    await (method === "connect" ? own.connect({ timeoutMs: 900_000 }) : own.setTimeout(900_000));
    expect((await cluster.get(runs, name)).spec.paused).toBe(false);
  });

  test("is resumed once by clients that connect during a pause, and gets their longest timeout", async () => {
    const { sandboxId: name } = await create();
    const before = await cluster.client.of(runs).patch({ namespace, name }, { spec: { paused: true } });
    await Promise.all([0, 7200, 60, 60, 60].map((seconds) => Sandbox.connect(name, { timeoutMs: seconds * 1000 })));
    const assignmentEpoch = (before.status?.assignmentEpoch ?? 0) + 1;
    expect(await cluster.get(runs, name)).toMatchObject({
      spec: { paused: false, timeout: expect.stringMatching(/^[12]h/) },
      status: { phase: "Ready", assignmentEpoch },
    });
  });

  test("gets an isolated Pod if the operator has chosen that", async () => {
    await using replica = await startReplica(cluster, {
      settings: { isolation: "Pod", publicPorts: false, templates: new Map() },
    });
    const isolated = await Sandbox.create("python", at(replica.port));
    expect((await cluster.get(runs, isolated.sandboxId)).spec.isolation).toBe("Pod");
    expect((await isolated.commands.run('[ . -ef ~ ] && echo "$HOME"')).stdout).toContain(cluster.directory);
    await isolated.kill();
  });

  test("on a local cluster gets an isolated Pod if its Runtime has them, but not the machine's /workspace", async () => {
    await cluster.create(runtimes, bashRuntime({ replicas: 0, isolatedPods: { max: 1 } }, "dedicated"));
    const own = await Sandbox.create("dedicated");
    expect((await cluster.get(runs, own.sandboxId)).spec.isolation).toBe("Pod");
    await expect(own.commands.run("true", { cwd: "/workspace" })).rejects.toThrow("has no isolated Pod on Kubernetes");
    await own.kill();
  });
});

test.for<[string, () => Promise<unknown>]>([
  ['template "missing" not found', () => Sandbox.create("missing")],
  ["does not support allowInternetAccess: false", () => Sandbox.create({ allowInternetAccess: false })],
  ["does not support network.denyOut", () => Sandbox.create({ network: { denyOut: ["192.0.2.1"] } })],
  ["does not support template builds", () => Template.build(Template().fromBaseImage(), "mine")],
  ["does not support memory snapshots", () => sandbox.createSnapshot()],
  ['does not support the user "root"', () => sandbox.commands.run("true", { user: "root" })],
  ["does not support file metadata", () => sandbox.files.write("a", "", { metadata: { a: "b" } })],
  ['does not support the language "r"', () => sandbox.runCode("1", { language: "r" })],
  ['envs: "HOME" is reserved', () => Sandbox.create({ envs: { HOME: "/" } })],
  ["envs exceeds the limit", () => Sandbox.create({ envs: { LARGE: "x".repeat(200_000) } })],
  ["krt e2b env", () => Sandbox.create({ apiKey: `e2b_${"0".repeat(40)}` })],
  ["has expired", () => Sandbox.create({ apiKey: encodeE2bKey({ namespace, token: "expired" }) })],
])("the SDK shows the error: %s", async ([message, call]) => {
  await expect(call()).rejects.toThrow(message);
});

test("malformed requests are rejected, and an incomplete upload leaves no file", async () => {
  const { sandboxId } = sandbox;
  const post = (path: string, headers: Record<string, string>, body: string | Uint8Array) =>
    fetch(process.env.E2B_API_URL + path, { method: "POST", headers, body });
  const connected = await post(`/sandboxes/${sandboxId}/connect`, { "x-api-key": `${process.env.E2B_API_KEY}` }, "");
  const { envdAccessToken } = (await connected.json()) as { envdAccessToken: string };
  const own = { "e2b-sandbox-id": sandboxId, "x-access-token": envdAccessToken };
  const form = { ...own, "content-type": "multipart/form-data; boundary=b" };
  const part = '--b\r\ncontent-disposition: form-data; name="file"; filename="cut"\r\n\r\ntext';
  const stream = { ...own, "content-type": "application/connect+json" };
  for (const [response, message] of [
    [await post("/files", form, part), "could not read the upload"],
    [await post(`/files?path=${cluster.directory}/cut`, form, part), "could not read the upload"],
    [await post("/files", form, "--b\r\n no header\r\n"), "could not read the upload"],
    [await post("/files", { ...own, "content-type": "multipart/form-data" }, part), "could not read the upload"],
    [await post("/files?path=cut", { ...own, "content-encoding": "gzip" }, "text"), "could not read the upload"],
    [await post("/files?path=cut", { ...own, "content-encoding": "gzip" }, "\x1f"), "unexpected end of file"],
    [await post("/files", own, "text"), "the file has no path"],
    [await post("/filesystem.Filesystem/Stat", own, "{"), "is not JSON"],
    [await post("/filesystem.Filesystem/Stat", own, '{"path":"/a\\u0000"}'), "invalid_argument"],
    [await post("/filesystem.Filesystem/Stat", own, Buffer.alloc(8_000_000)), "exceeds the limit"],
    [await post("/process.Process/Start", stream, "\0\0\0\0\x09{"), "in the middle of a message"],
    [await post("/process.Process/Start", stream, "\0\0\0\0\x02{}"), "process: is required"],
  ] as const) {
    expect(await response.text()).toContain(message);
  }

  expect(await sandbox.files.exists("cut")).toBe(false);
});

test("two replicas can take turns with the requests for one sandbox", async () => {
  await using one = await startReplica(cluster);
  await using other = await startReplica(cluster);
  let requestCount = 0;
  const balancer = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const { port } = requestCount++ % 2 === 0 ? one : other;
    const outgoing = request({ host: "127.0.0.1", port, method, path, headers, agent: false }, (upstream) =>
      upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers)),
    );
    incoming.pipe(outgoing);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => balancer.close().closeAllConnections());
  await once(balancer, "listening");
  const { commands } = await create(at((balancer.address() as AddressInfo).port));
  const cat = await commands.run("cat", { background: true, stdin: true });
  for (const letter of "abcd") await commands.sendStdin(cat.pid, letter);
  await commands.closeStdin(cat.pid);
  expect((await cat.wait()).stdout).toBe("abcd");
});

describe("access", () => {
  /** Starts a server that responds with the headers that it receives, and returns the headers that select its port. */
  async function serve({ commands, sandboxId }: Sandbox): Promise<Record<string, string>> {
    const script = `const server = http.createServer((request, response) => response.end(JSON.stringify(request.headers)));
      server.listen(0, "127.0.0.1", () => console.log(server.address().port))`;
    const server = await commands.run('exec "$NODE" -e "$SCRIPT"', {
      background: true,
      envs: { NODE: process.execPath, SCRIPT: script },
    });
    await expect.poll(() => server.stdout).toMatch(/\n/);
    return { "e2b-sandbox-id": sandboxId, "e2b-sandbox-port": server.stdout.trim() };
  }

  test("to a private port needs the sandbox's own traffic token, which the server does not receive", async () => {
    const own = await create({ network: { allowPublicTraffic: false } });
    const target = await serve(own);
    const get = (token = "", path = "/", port = {}) =>
      fetch(process.env.E2B_API_URL + path, {
        headers: { ...target, ...port, "e2b-traffic-access-token": token, "x-api-key": `${process.env.E2B_API_KEY}` },
      });
    expect((await get()).status).toBe(403);
    expect((await get(sandbox.trafficAccessToken)).status).toBe(403);
    expect((await get(own.trafficAccessToken, "/files?path=a", { "e2b-sandbox-port": "49983" })).status).toBe(401);
    const received = await (await get(own.trafficAccessToken)).json();
    expect(received).toMatchObject(target);
    expect(Object.keys(received as object).filter((name) => /token|key/.test(name))).toEqual([]);
  });

  test("is never given to a session in a workspace, even if it is labeled as a sandbox", async () => {
    const { metadata } = await cluster.get(runs, sandbox.sandboxId);
    const { namespace = "", labels = {}, annotations = {} } = metadata;
    const name = `${namespace}-${"0".repeat(20)}`;
    await cluster.create(persistentWorkspaces, { metadata: { name, namespace }, spec: { runtime: "python" } });
    const spec = { runtime: "python", workspace: { name }, mode: { session: {} } };
    const run = await cluster.create(runs, { metadata: { name, namespace, labels, annotations }, spec });
    onTestFinished(async () => void (await cluster.client.of(runs).delete(run.metadata)));

    await expect(Sandbox.connect(name)).rejects.toThrow(/not found/);
  });

  test("to a port without a token needs the operator's consent", async () => {
    const headers = await serve(sandbox);
    await using replica = await startReplica(cluster, {
      settings: { isolation: "None", publicPorts: false, templates: new Map() },
    });
    expect((await fetch(`${process.env.E2B_API_URL}`, { headers })).status).toBe(200);
    expect((await fetch(at(replica.port).apiUrl, { headers })).status).toBe(403);
  });

  test("to a sandbox ends with the permission to work in it, also for a client that is already connected", async () => {
    const denied = new Set<string>();
    const { transport } = cluster.client;
    // The local cluster has no RBAC, so this test handles the gateway's access reviews.
    const review = ({ body }: ApiRequest) => ({
      status: { allowed: !denied.has((body as AccessReview).spec.resourceAttributes.name) },
    });
    const reviewing = {
      request: async (apiRequest: ApiRequest) =>
        apiRequest.path.endsWith("/subjectaccessreviews") ? review(apiRequest) : transport.request(apiRequest),
    };
    const clock = new VirtualClock();
    await using replica = await startReplica(cluster, { client: createClient(reviewing as Transport), clock });
    const connected = await Sandbox.connect(sandbox.sandboxId, at(replica.port));
    await connected.files.exists("a");
    denied.add(sandbox.sandboxId);
    await clock.elapse(5000);
    await expect(connected.commands.run("true")).rejects.toThrow("may not work in");
    await expect(connected.files.read("a")).rejects.toThrow("may not work in");
    await expect(connected.runCode("1")).rejects.toThrow("may not work in");
    await expect(connected.listCodeContexts()).rejects.toThrow("may not work in");
    await expect(Sandbox.connect(sandbox.sandboxId, at(replica.port))).rejects.toThrow("may not work in");
  });

  test("is reviewed with the user's extra attributes, and a new key replaces attributes that have expired", async () => {
    const valid = new Set(["first", "second"]);
    const reviewing = {
      async request(apiRequest: ApiRequest) {
        if (!apiRequest.path.endsWith("/subjectaccessreviews")) return cluster.client.transport.request(apiRequest);

        const { uid, extra } = (apiRequest.body as AccessReview).spec;
        return { status: { allowed: uid === "1" && valid.has(extra?.assertion[0] ?? "") } };
      },
    };
    const clock = new VirtualClock();
    await using replica = await startReplica(cluster, {
      clock,
      client: createClient(reviewing as Transport),
      authenticate: async (token) => ({ username: "ann", uid: "1", extra: { assertion: [token] } }),
    });
    const withKey = (token: string) => ({ ...at(replica.port), apiKey: encodeE2bKey({ namespace, token }) });
    const own = await create(withKey("first"));
    await own.commands.run("true");
    expect(Buffer.from(`${own.trafficAccessToken}`, "base64url").toString()).not.toContain("first");
    const connect = () => Sandbox.connect(own.sandboxId, withKey("second"));
    expect(await (await connect()).downloadUrl("a")).toBe(await own.downloadUrl("a"));
    valid.delete("first");
    await clock.elapse(5000);
    await expect(own.commands.run("true")).rejects.toThrow("may not work in");
    await (await connect()).commands.run("true");
  });

  test("is limited to the namespace of the key, and to Runs that are sandboxes", async () => {
    const apiKey = encodeE2bKey({ namespace: "other", token: await cluster.token() });
    await expect(Sandbox.connect(sandbox.sandboxId, { apiKey })).rejects.toThrow("not found");
    const name = `${namespace}-${"0".repeat(20)}`;
    await cluster.create(runs, { metadata: { name, namespace }, spec: { runtime: "python", mode: { session: {} } } });
    expect(await Sandbox.kill(name)).toBe(false);
  });
});
