import { join } from "node:path";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { serveMcpHttp } from "#cli/mcp/http.ts";
import { Sandbox } from "#cli/mcp/sandbox.ts";
import { openSession } from "#client/sessions/open.ts";
import { createClient } from "#kube/client.ts";
import { systemClock, systemRandom } from "#kube/system.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { programOf } from "./support/entry.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const textOf = async (answer: ReturnType<Client["callTool"]>) => {
  const { content, isError } = (await answer) as { content: { text: string }[]; isError?: boolean };
  return { text: content.map(({ text }) => text).join(""), isError: isError === true };
};

/** All sessions have ended, in good order. */
async function allClosed(): Promise<void> {
  const phases = async () =>
    (await cluster.client.of(runs).list({ namespace })).items.map(({ status }) => status?.phase);
  await expect.poll(async () => new Set(await phases())).toEqual(new Set(["Succeeded"]));
}

test("a client that starts krt mcp has a sandbox until it leaves", async () => {
  const client = new Client({ name: "test", version: "1" });
  const env = { ...process.env, KUBECONFIG: join(cluster.directory, "kubeconfig") } as Record<string, string>;
  await client.connect(new StdioClientTransport({ command: process.execPath, args: [programOf("krt"), "mcp"], env }));
  const { tools } = await client.listTools();
  expect(tools.map(({ name }) => name)).toEqual(["run_command", "write_file", "read_file", "list_files"]);
  const call = (name: string, args: Record<string, unknown>) => textOf(client.callTool({ name, arguments: args }));
  await call("write_file", { path: "src/a.sh", content: "echo hello; exit 3" });
  expect(await call("run_command", { command: "sh a.sh", directory: "src" })).toEqual({
    text: "exit code 3\nstandard output:\nhello\n",
    isError: true,
  });
  expect(await call("read_file", { path: "src/a.sh", offset: 5 })).toEqual({ text: "hello; exit 3", isError: false });
  expect((await call("list_files", {})).text).toBe("src/");
  expect(await call("read_file", { path: "none" })).toMatchObject({ isError: true });
  await client.close();
  await allClosed();
});

async function overHttp() {
  const place = { client: createClient(cluster.transport), namespace, clock: systemClock, random: systemRandom };
  const createSandbox = () => new Sandbox(() => openSession({ runtime: "bash" }, place));
  const server = await serveMcpHttp({ version: "1", port: 0, token: "secret", createSandbox });
  const connect = async (token: string) => {
    const client = new Client({ name: "test", version: "1" });
    const requestInit = { headers: { authorization: `Bearer ${token}` } };
    const transport = new StreamableHTTPClientTransport(new URL(server.url), { requestInit });
    await client.connect(transport as Parameters<Client["connect"]>[0]);
    return client;
  };
  return { server, connect };
}

const run = (client: Client, command: string) =>
  textOf(client.callTool({ name: "run_command", arguments: { command } }));

test("clients over HTTP need the token, and each has a sandbox of its own", async () => {
  const { server, connect } = await overHttp();
  await expect(connect("wrong")).rejects.toThrow();
  const [one, other] = [await connect("secret"), await connect("secret")];
  await run(one, "touch mine");
  expect((await run(one, "ls")).text).toContain("mine");
  expect((await run(other, "ls")).text).toBe("exit code 0");
  await server.close();
  await allClosed();
});

test("clients that leave without a word make room for others, and who is still there keeps the files", async () => {
  const { server, connect } = await overHttp();
  const staying = await connect("secret");
  await run(staying, "touch mine");
  for (let n = 0; n < 40; n++) await (await connect("secret")).close();
  expect((await run(staying, "ls")).text).toContain("mine");
  await server.close();
  await allClosed();
});

test("too much output costs no files, and a file that is cut says where it goes on", async () => {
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
