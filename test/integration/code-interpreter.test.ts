/** The code interpreter through `krt` and its MCP server, with the compiled agent. */
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import type { Environment } from "#cli/environment.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { connect } from "#sdk/index.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { bashRuntime, claim, TestCluster } from "./support/cluster.ts";
import { programOf } from "./support/entry.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let directory = "";

beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
  directory = await mkdtemp(join(tmpdir(), "code-"));
});
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

const krt = (args: readonly string[], change: Partial<Environment> = {}) =>
  krtInProcess(join(cluster.directory, "kubeconfig"), ["session", ...args], { copies: systemCopies, ...change });

const png = Buffer.from("89504e470d0a1a0a0000000d49484452", "hex");
const picture = `class Picture:\n    def _repr_png_(self): return bytes.fromhex("${png.toString("hex")}")\n`;

test("krt runs code, saves images and manages contexts", async () => {
  await krt(["start", "--name", "lab"]);
  onTestFinished(async () => void (await krt(["close", "--now", "lab"])));
  const run = (...args: readonly string[]) => krt(["run-code", "lab", ...args]);
  expect(await run("x = 6; print('set')")).toMatchObject({ code: 0, out: "set\n" });
  expect(await run("x * 7")).toMatchObject({ code: 0, out: "42\n" });
  expect(await run("1 / 0")).toMatchObject({ code: 1, err: expect.stringContaining("ZeroDivisionError") });
  expect(await run()).toMatchObject({ code: 2, err: expect.stringContaining("--file") });
  const timedOut = await run("while True: pass", "--timeout", "100ms");
  expect(timedOut).toMatchObject({ code: 1, err: expect.stringContaining("exceeded its timeout") });

  const images = join(directory, "images");
  await run(`${picture}display(Picture())\nPicture()`, "--images", images);
  expect(await readdir(images)).toEqual(["image-1.png", "image-2.png"]);
  expect((await run("Picture()")).err).toContain("--images");

  expect((await krt(["create-context", "lab", "web", "-l", "javascript"])).code).toBe(0);
  await writeFile(join(directory, "code.js"), "const x = await import('node:os'); typeof x.EOL");
  expect((await run("--in", "web", "-f", join(directory, "code.js"))).out).toBe("string\n");
  expect((await krt(["list-contexts", "lab"])).out).toMatch(/\nweb +javascript +Idle/);
  await krt(["restart-context", "lab", "web"]);
  expect((await run("--in", "web", "typeof x")).out).toBe("undefined\n");
  expect((await krt(["interrupt", "lab", "web"])).code).toBe(0);
  await krt(["remove-context", "lab", "web"]);
  expect((await run("--in", "web", "1")).err).toContain('context "web" not found');
});

test("a pause saves the data that Python has buffered, even if another context is stuck", async () => {
  await krt(["start", "--name", "rows"]);
  onTestFinished(async () => void (await krt(["close", "--now", "rows"])));
  await krt(["create-context", "rows", "stuck"]);
  const stuck = "import io, time\nclass File(io.FileIO):\n  def flush(self): time.sleep(3600)\nf = File('x', 'w')";
  expect((await krt(["run-code", "rows", "--in", "stuck", stuck])).code).toBe(0);
  await krt(["run-code", "rows", "closed = open('x'); closed.close(); f = open('rows.txt', 'w'); print(1, file=f)"]);
  expect((await krt(["pause", "rows"])).code).toBe(0);
  await krt(["resume", "rows"]);
  expect((await krt(["exec", "rows", "cat rows.txt"])).out).toBe("1\n");
});

test("a snapshot saves the data that Python has buffered", async () => {
  await using sdk = await connect({ kubeconfig: cluster.cluster.kubeconfig });
  await using original = await sdk.openSession({ runtime: "bash" });
  await original.runCode("f = open('rows.txt', 'w'); print(1, file=f)");
  await using copy = await sdk.openSession({ runtime: "bash", snapshot: (await original.snapshot()).name });
  expect((await copy.exec("cat rows.txt")).stdout).toBe("1\n");
});

test("Ctrl-C interrupts the code, and keeps the variables", async () => {
  await krt(["start", "--name", "busy"]);
  onTestFinished(async () => void (await krt(["close", "--now", "busy"])));
  const interrupt = new AbortController();
  const source = "import time; kept = 1; open('started', 'w').close(); time.sleep(600)";
  const running = krt(["run-code", "busy", source], { interrupted: interrupt.signal });
  await expect.poll(async () => (await krt(["exec", "busy", "test -e started"])).code).toBe(0);
  interrupt.abort();
  await running;
  expect((await krt(["run-code", "busy", "kept", "--timeout", "1m"])).out).toBe("1\n");
});

test("the MCP tool keeps variables, and returns images as image content", async () => {
  const client = new Client({ name: "test", version: "1" });
  const env = { ...process.env, KUBECONFIG: join(cluster.directory, "kubeconfig") } as Record<string, string>;
  await client.connect(new StdioClientTransport({ command: process.execPath, args: [programOf("krt"), "mcp"], env }));
  onTestFinished(() => client.close());
  const run = (code: string, more = {}) => client.callTool({ name: "run_code", arguments: { code, ...more } });
  await run(`${picture}x = 6`);
  expect((await run("print('hello'); display(Picture()); x * 7")).content).toEqual([
    { type: "text", text: "the code finished\nstandard output:\nhello\n\nresults:\n(image 1)\n42" },
    { type: "image", mimeType: "image/png", data: png.toString("base64") },
  ]);
  const failure = (text: string) => ({ isError: true, content: [{ text: expect.stringContaining(text) }] });
  expect(await run("x", { restart: true })).toMatchObject(failure("NameError: name 'x' is not defined"));
  expect(await run("import os; os._exit(3)")).toMatchObject(failure("exited with code 3"));
});
