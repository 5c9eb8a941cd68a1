import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { Client, type ClientOptions, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { Client as V1Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport as V1StdioTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport as V1HttpTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { serveMcpHttp } from "#cli/mcp/http.ts";
import { maxImageBytes } from "#cli/mcp/read-file.ts";
import { idleTimeoutSeconds, Sandbox } from "#cli/mcp/sandbox.ts";
import { createClient } from "#clients/client.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { sessionClient } from "#sdk/sessions/client.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { programOf } from "./support/entry.ts";

const currentRevision = "2026-07-28";
const clientInfo = { name: "test", version: "1" };
const currentOnly: ClientOptions = { versionNegotiation: { mode: { pin: currentRevision } } };
const anyRevision: ClientOptions = { versionNegotiation: { mode: "auto" } };

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const textOf = async (response: Promise<unknown>) => {
  const { content, isError } = (await response) as { content: { text: string }[]; isError?: boolean };
  return { text: content.map(({ text }) => text).join(""), isError: isError === true };
};

/** Checks that all sessions have ended cleanly. */
async function allClosed(): Promise<void> {
  const phases = async () =>
    (await cluster.client.of(runs).list({ namespace })).items.map(({ status }) => status?.phase);
  await expect.poll(async () => new Set(await phases())).toEqual(new Set(["Succeeded"]));
}

test("a client of an earlier revision that starts krt mcp has a sandbox until it leaves", async () => {
  const client = new V1Client(clientInfo);
  const env = { ...process.env, KUBECONFIG: join(cluster.directory, "kubeconfig") } as Record<string, string>;
  await client.connect(new V1StdioTransport({ command: process.execPath, args: [programOf("krt"), "mcp"], env }));
  const { tools } = await client.listTools();
  expect(tools.map(({ name }) => name)).toEqual([
    "run_command",
    "run_code",
    "write_file",
    "read_file",
    "list_files",
    "start_process",
    "read_process_output",
    "list_processes",
    "signal_process",
    "get_port_url",
  ]);
  const call = (name: string, args: Record<string, unknown>) => textOf(client.callTool({ name, arguments: args }));
  await call("write_file", { path: "src/a.sh", content: "echo hello; exit 3" });
  expect(await call("run_command", { command: "sh a.sh", directory: "src" })).toEqual({
    text: "exit code 3\nstandard output:\nhello\n",
    isError: true,
  });
  expect(await call("read_file", { path: "src/a.sh", offset: 5 })).toEqual({ text: "hello; exit 3", isError: false });
  expect((await call("list_files", {})).text).toBe("src/");
  expect(await call("read_file", { path: "none" })).toMatchObject({ isError: true });
  expect((await call("run_command", { command: String.raw`echo 'a\nb' {1..2}` })).text).toContain("a\\nb 1 2");
  expect(await call("run_command", { command: "echo before; sleep 600", timeoutSeconds: 3 })).toEqual({
    text: "the command exceeded its timeout and was stopped\nstandard output:\nbefore\n",
    isError: true,
  });
  await client.close();
  await allClosed();
});

test("a client of the current revision starts krt from the printed configuration, in any directory and without KUBECONFIG", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [programOf("krt"), "mcp", "config"], {
    cwd: cluster.directory,
    env: { KUBECONFIG: "kubeconfig" },
  });
  const client = new Client(clientInfo, currentOnly);
  const cwd = dirname(cluster.directory);
  await client.connect(new StdioClientTransport({ ...JSON.parse(stdout).mcpServers.kruntimes, cwd }));
  expect(client.getNegotiatedProtocolVersion()).toBe(currentRevision);
  await run(client, "echo hello > kept");
  expect((await run(client, "cat kept")).text).toContain("hello");
  await client.close();
  await allClosed();
});

async function overHttp() {
  const context = { client: createClient(cluster.transport), namespace, clock: systemClock, random: systemRandom };
  const { openSession, resumeSession: resume } = sessionClient(apiServerSessions(context));
  const createSandbox = () => new Sandbox({ open: (options) => openSession({ runtime: "bash", ...options }), resume });
  const clock = new VirtualClock();
  const server = await serveMcpHttp({
    version: "1",
    clock,
    random: systemRandom,
    port: 0,
    token: "secret",
    createSandbox,
  });
  const withToken = (token: string) => ({ requestInit: { headers: { authorization: `Bearer ${token}` } } });
  /** Connects with version 1 of the SDK, which supports revisions up to 2025-11-25. */
  const connect = async (token: string, path = "") => {
    const client = new V1Client(clientInfo);
    const transport = new V1HttpTransport(new URL(server.url + path), withToken(token));
    await client.connect(transport as Parameters<V1Client["connect"]>[0]);
    return client;
  };

  const connectCurrent = async (path: string, options = currentOnly) => {
    const client = new Client(clientInfo, options);
    await client.connect(new StreamableHTTPClientTransport(new URL(server.url + path), withToken("secret")));
    return client;
  };

  return { server, clock, connect, connectCurrent };
}

interface ToolCaller {
  callTool(call: { name: string; arguments: Record<string, unknown> }): Promise<unknown>;
}

const run = (client: ToolCaller, command: string) =>
  textOf(client.callTool({ name: "run_command", arguments: { command } }));

test("HTTP clients need the token, and each gets a separate sandbox", async () => {
  const { server, connect } = await overHttp();
  await expect(connect("wrong")).rejects.toThrow();
  const connection = await connect("secret");
  const other = await connect("secret");
  await run(connection, "touch mine");
  expect((await run(connection, "ls")).text).toContain("mine");
  expect((await run(other, "ls")).text).toBe("exit code 0");
  await server.close();
  await allClosed();
});

test("clients that vanish free their capacity, and remaining clients keep their files", async () => {
  const { server, connect } = await overHttp();
  const remainingClient = await connect("secret");
  await run(remainingClient, "touch mine");
  for (let n = 0; n < 40; n++) await (await connect("secret")).close();
  expect((await run(remainingClient, "ls")).text).toContain("mine");
  await server.close();
  await allClosed();
});

test("excessive output loses no files, and a truncated file reports where to continue", async () => {
  const { server, connect } = await overHttp();
  const client = await connect("secret");
  expect(await run(client, "seq 20000 > long; yes")).toMatchObject({ isError: true });
  const read = async (offset: number) =>
    (await textOf(client.callTool({ name: "read_file", arguments: { path: "long", offset } }))).text.slice(-50);
  expect(await read(1)).toContain("offset 50001");
  expect(await read(100_000)).toMatch(/20000\n$/);
  await server.close();
  await allClosed();
});

test("the file tools reach a path outside the sandbox's directory, as its commands do", async () => {
  const { server, connect } = await overHttp();
  const client = await connect("secret");
  const call = (name: string, path: string, more = {}) =>
    textOf(client.callTool({ name, arguments: { path, ...more } }));
  const outside = await folderOf({});
  await run(client, `cd ${outside}; seq 20000 > long; mkfifo pipe; ln -s ${outside}/long ~/link`);
  expect((await call("read_file", `${outside}/long`)).text).toMatch(/^1\n2\n.*continues at offset 50000$/s);
  expect((await call("read_file", "~/link", { offset: 108_888 })).text).toBe("20000\n");

  const odd = `${outside}/new/-$(a) 'b'`;
  await call("write_file", odd, { content: "one " });
  await call("write_file", odd, { content: "two", append: true });
  expect((await call("read_file", odd)).text).toBe("one two");
  expect((await call("list_files", outside)).text).toBe("long (108894 bytes)\nnew/\npipe (0 bytes)");
  expect(await call("read_file", `${outside}/pipe`)).toEqual({
    isError: true,
    text: `${outside}/pipe is not a regular file`,
  });
  expect(await call("read_file", `${outside}/no`)).toEqual({
    isError: true,
    text: `${outside}/no: no such file or directory`,
  });
  await server.close();
  await allClosed();
});

test("the name in the URL selects the sandbox in every revision, until the sandbox is deleted or expires", async () => {
  const { server, clock, connect, connectCurrent } = await overHttp();
  const connection = await connectCurrent("/one");
  const other = await connectCurrent("/other");
  await run(connection, "touch first");
  await run(other, "touch second");
  expect((await run(await connect("secret", "/one"), "ls")).text).toBe("exit code 0\nstandard output:\nfirst\n");
  const deleted = await fetch(`${server.url}/one`, { method: "DELETE", headers: { authorization: "Bearer secret" } });
  expect(deleted.status).toBe(204);
  expect((await run(connection, "ls")).text).toBe("exit code 0");
  expect((await run(other, "ls")).text).toContain("second");
  clock.advance(idleTimeoutSeconds * 1000);
  await allClosed();
  await server.close();
});

test("without a name in the URL, clients fall back to a revision with sessions and never share a sandbox", async () => {
  const { server, connectCurrent } = await overHttp();
  await expect(connectCurrent("")).rejects.toThrow();
  const connection = await connectCurrent("", anyRevision);
  const other = await connectCurrent("", anyRevision);
  await run(connection, "touch mine");
  expect((await run(connection, "ls")).text).toContain("mine");
  expect((await run(other, "ls")).text).toBe("exit code 0");
  await server.close();
  await allClosed();
});

test("a request from a foreign origin gets 403, with or without the token", async () => {
  const { server } = await overHttp();
  const statusOf = async (origin: string, token: string) => {
    const headers = { origin, authorization: `Bearer ${token}` };
    return (await fetch(`${server.url}/unused`, { method: "DELETE", headers })).status;
  };

  for (const origin of ["https://example.com", "http://localhost.example.com", "null"]) {
    expect([await statusOf(origin, "secret"), await statusOf(origin, "wrong")]).toEqual([403, 403]);
  }

  expect(await statusOf(new URL(server.url).origin, "secret")).toBe(204);
  expect(await statusOf("http://localhost:6274", "wrong")).toBe(401);
  await server.close();
});

test.each([
  ["the current revision", "/named", currentOnly],
  ["an earlier revision", "", {}],
])("a long command sends progress in %s, and stops when the client cancels it", async (_, path, options) => {
  const { server, clock, connectCurrent } = await overHttp();
  const client = await connectCurrent(path, options);
  const reports: { progress: number; message?: string | undefined }[] = [];
  const cancel = new AbortController();
  const call = client.callTool(
    { name: "run_command", arguments: { command: "tail -f /dev/null" } },
    { onprogress: (report) => reports.push(report), signal: cancel.signal },
  );
  const running = () => {
    clock.advance(2000);
    return reports.filter(({ message }) => message?.startsWith("running the command")).length;
  };

  await expect.poll(running, { interval: 200 }).toBeGreaterThan(1);
  expect(reports.map(({ progress }) => progress)).toEqual(reports.map((_report, index) => 2 * (index + 1)));
  cancel.abort();
  await expect(call).rejects.toThrow();
  // Commands run one at a time, so this one starts only if the first has ended.
  expect((await run(client, "true")).text).toBe("exit code 0");
  await server.close();
  expect(clock.pending).toBe(0);
  await allClosed();
});

test("read_file returns images as images, describes other binary files and never splits a character", async () => {
  const { server, connectCurrent } = await overHttp();
  const client = await connectCurrent("/files");
  const read = async (path: string, offset = 0) =>
    (await client.callTool({ name: "read_file", arguments: { path, offset } })).content;
  const text = (expected: RegExp) => [{ type: "text", text: expect.stringMatching(expected) }];
  const png = Buffer.concat([Buffer.from("89504e470d0a1a0a", "hex"), Buffer.alloc(100_000)]);
  await run(
    client,
    String.raw`printf '\211PNG\r\n\032\n' > plot; cp plot huge.png; truncate -s ${png.length} plot
    truncate -s ${maxImageBytes + 1} huge.png; mkdir out; echo hello | gzip -n > out/a.gz; printf 'a\000b' > raw
    printf 'caf\351' > latin1; printf '%49999s\342\202\254' '' > euro`,
  );
  expect(await read("plot")).toEqual([{ type: "image", mimeType: "image/png", data: png.toString("base64") }]);
  expect(await read("huge.png")).toEqual(text(/^huge.png is an image \(image\/png, 3145729 bytes\) larger than/));
  expect(await read("out/a.gz", 5)).toEqual(text(/^out\/a.gz is a binary file \(application\/gzip, 26 bytes\)/));
  expect(await read("raw")).toEqual(text(/application\/octet-stream, 3 bytes/));
  expect(await read("latin1")).toEqual(text(/^caf\ufffd\n.*not valid UTF-8/));
  expect(await read("euro")).toEqual(text(/^ +\n\.\.\. the file continues at offset 49999$/));
  expect(await read("euro", 49_999)).toEqual(text(/^€$/));
  await server.close();
  await allClosed();
});

test("a sandbox that finds no Pod reports why, and leaves no session behind after its deadline or its client", async () => {
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { metadata: { name: "empty", namespace }, spec: { ...spec, replicas: 0 } });
  const start = async (...flags: string[]) => {
    const client = new V1Client(clientInfo);
    const args = [
      programOf("krt"),
      "mcp",
      "-r",
      "empty",
      "--kubeconfig",
      join(cluster.directory, "kubeconfig"),
      ...flags,
    ];
    await client.connect(new V1StdioTransport({ command: process.execPath, args }));
    return client;
  };

  const withShortTimeout = await start("--open-timeout", "1ms");
  expect(await textOf(withShortTimeout.callTool({ name: "list_files", arguments: {} }))).toEqual({
    text: expect.stringContaining("was not ready after 1ms"),
    isError: true,
  });
  await withShortTimeout.close();

  const closingClient = await start();
  const progress: string[] = [];
  const onprogress = ({ message = "" }: { message?: string | undefined }) => void progress.push(message);
  closingClient.callTool({ name: "list_files", arguments: {} }, undefined, { onprogress }).catch(() => {});
  await expect.poll(() => progress.join()).toMatch(/is waiting \(\w+\)/);
  await closingClient.close();
  const phases = async () =>
    (await cluster.client.of(runs).list({ namespace })).items.flatMap(({ spec, status }) =>
      spec.runtime === "empty" ? [status?.phase] : [],
    );
  await expect.poll(phases).toEqual(["Cancelled", "Cancelled"]);
});
