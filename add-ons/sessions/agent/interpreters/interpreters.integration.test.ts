/** Runs real interpreters through the SDK, a session and an executor. */

import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { directDisk } from "#files/direct-disk.ts";
import { openSystemFiles } from "#files/system-files.ts";
import type { MessageSocket } from "#kube/transport.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { startTestExecutor, type TestExecutor } from "#runtime/testing/test-executor.ts";
import type { RunCodeOptions } from "#sdk/sessions/code.ts";
import { ConnectedSession } from "#sdk/sessions/connected.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { systemClock } from "#system/clock.ts";
import type { Clock } from "#system/ports.ts";
import { systemRandom } from "#system/random.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { dataPython } from "#test/support/data-python.ts";
import { Session } from "../session.ts";
import { interruptGraceMs } from "./context.ts";
import { maxContexts } from "./interpreters.ts";

let root: string;
let server: TestExecutor;
let executor: RemoteExecutor;
let PATH: string;
/** Python then behaves as if IPython were not installed. */
let withoutIPython: Record<string, string>;

beforeAll(async () => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "interpreters-")));
  PATH = `${await dataPython()}:${dirname(process.execPath)}:${process.env.PATH}`;
  server = await startTestExecutor(`${root}/executor.sock`);
  executor = connectExecutor(server.socketPath);
  mkdirSync(`${root}/plain`);
  writeFileSync(`${root}/plain/sitecustomize.py`, "import sys\nsys.modules['IPython'] = None\n");
  withoutIPython = { PYTHONPATH: `${root}/plain` };
}, 600_000);
afterAll(async () => {
  executor.close();
  await server.end("SIGTERM");
  rmSync(root, { recursive: true, force: true });
});

/** Connects a client. Closing the server's end looks like a broken connection. */
function socketTo(session: Session): MessageSocket {
  const up = new PassThrough({ objectMode: true });
  const down = new PassThrough({ objectMode: true });
  const end = (input: PassThrough, output: PassThrough): MessageSocket => ({
    protocol: "",
    messages: () => input,
    send: async (data) => void (output.writable && output.write(Buffer.from(data))),
    close: () => void [up.end(), down.end()],
  });
  void session.connect(end(up, down));
  return end(down, up);
}

async function openSession(env: Record<string, string> = {}) {
  const workingDir = mkdtempSync(`${root}/session-`);
  const { bootId } = await executor.health();
  const id = { runUid: systemRandom.uuid(), attempt: 1 };
  const base = { ...id, bootId, workingDir, args: [], env: { PATH, HOME: root, PYTHONDONTWRITEBYTECODE: "", ...env } };
  const files = await openSystemFiles(root, directDisk);
  // The grace period ends only when a test ends it, however slow the machine is.
  const graces = new Set<() => void>();
  const clock: Clock = {
    ...systemClock,
    after(ms, callback) {
      if (ms !== interruptGraceMs) return systemClock.after(ms, callback);

      graces.add(callback);
      return () => void graces.delete(callback);
    },
  };
  const limits = { parallelism: 1, queueSize: 1, timeoutMs: 100_000, terminalTimeoutMs: undefined };
  async function startAgent() {
    const deps = { clock, executor, files, base, logger: silentLogger, changed() {}, mask: String };
    const snapshot = () => Promise.reject(new Error("there is no artifact store"));
    const session = new Session({ ...deps, ...limits, snapshot });
    await session.open();
    return session;
  }

  let agent = startAgent();
  const clients: ConnectedSession[] = [];
  const sockets: MessageSocket[] = [];
  function connect() {
    const open = async () => sockets[sockets.push(socketTo(await agent)) - 1] as MessageSocket;
    const deps = { clock: systemClock, random: systemRandom, open, getEndReason: async () => undefined };
    const client = new ConnectedSession(new SessionConnection(deps), systemRandom, async () => {});
    clients.push(client);
    return client;
  }

  const breakConnections = () => {
    for (const socket of sockets.splice(0)) socket.close();
  };

  return {
    session: connect(),
    connect,
    workingDir,
    graces,
    breakConnections,
    restartAgent() {
      const old = agent;
      breakConnections();
      agent = old.then((session) => session.close("the agent is stopping")).then(startAgent);
    },
    async close() {
      for (const client of clients) client.disconnect();
      (await agent).close("the test has ended");
      await executor.cancel(id, 0);
    },
  };
}

type Fixture = Awaited<ReturnType<typeof openSession>>;

async function ownSession(env?: Record<string, string>): Promise<Fixture> {
  const fixture = await openSession(env);
  onTestFinished(fixture.close);
  return fixture;
}

/** Starts code, and resolves when it has printed something. */
async function start(session: ConnectedSession, source: string, options: RunCodeOptions = {}) {
  const printed = Promise.withResolvers<unknown>();
  const execution = session.runCode(source, { ...options, onStdout: printed.resolve });
  await Promise.race([printed.promise, execution]);
  return { execution };
}

const pngSignature = "89504e470d0a1a0a";

describe.each(["with", "without"])("Python %s IPython", (mode) => {
  let fixture: Fixture;
  const run = (source: string, options?: RunCodeOptions) => fixture.session.runCode(source, options);
  beforeAll(async () => {
    fixture = await openSession(mode === "with" ? {} : withoutIPython);
    // This must not replace the module that the interpreter itself imports.
    writeFileSync(`${fixture.workingDir}/textwrap.py`, "raise RuntimeError('shadowed')");
    return fixture.close;
  });

  test("keeps variables between calls and clients, and returns the last value", async () => {
    const first = await run("x = 20");
    expect(first).toMatchObject({ results: [], text: undefined, error: undefined, stdout: "", stderr: "" });
    const second = await fixture.connect().runCode("\n    x += 1\n    x * 2\n    ");
    expect(second).toMatchObject({ text: "42", executionCount: first.executionCount + 1 });
    expect((await run("x;")).results).toEqual([]);
    expect((await run("")).error).toBeUndefined();
    expect((await run("'get_ipython' in globals()")).text).toBe(mode === "with" ? "True" : "False");
  });

  test("streams the output of the code and of subprocesses, in order with the results", async () => {
    const source = `import os, sys
print("größe")
os.system("echo child; echo failed >&2")
display("shown")
print("warning", file=sys.stderr)
print("no newline", end="")`;
    let received = "";
    const execution = await run(source, {
      onStdout: (text) => (received += text),
      onResult: ({ text }) => (received += `<${text}>`),
    });
    expect(received).toBe("größe\nchild\n<'shown'>no newline");
    expect(execution).toMatchObject({ stderr: "failed\nwarning\n", text: undefined });
  });

  test("returns errors with a traceback of only the user's code", async () => {
    const { error, stdout, stderr } = await run("def f():\n    raise ValueError('bad é')\nprint(1)\nf()");
    expect({ error, stdout, stderr }).toMatchObject({ error: { name: "ValueError", message: "bad é" }, stderr: "" });
    expect(stdout).toBe("1\n");
    expect(error?.traceback).toMatch(
      /^Traceback.*\n.*line 4, in <module>\n +f\(\)\n(.*\n)*.*line 2, in f\n +raise Value/,
    );
    expect((await run("def (")).error).toMatchObject({
      name: "SyntaxError",
      traceback: expect.stringContaining("def ("),
    });
    expect((await run("if 1:\npass")).error?.name).toBe("IndentationError");
    expect((await run("input()")).error?.name).toBe("EOFError");
    expect((await run("import sys; sys.exit(3)")).error).toMatchObject({ name: "SystemExit", message: "3" });
    expect((await run("raise Exception('😀' * 10**6)")).error?.message.length).toBeLessThan(20_000);
  });

  test("supports top-level await, asyncio.run, local modules and multiprocessing", async () => {
    expect((await run("import asyncio\nawait asyncio.sleep(0, 1)")).text).toBe("1");
    expect((await run("asyncio.run(asyncio.sleep(0, 2))")).text).toBe("2");
    expect((await run("await asyncio.sleep(0, 3)")).text).toBe("3");
    await fixture.session.writeFile("helper.py", "value = 4");
    expect((await run("import helper; helper.value")).text).toBe("4");
    const pool =
      "from multiprocessing import Pool\ndef double(n): return 2 * n\nwith Pool(1) as p: r = p.map(double, [1])";
    expect((await run(`${pool}\nr`)).text).toBe("[2]");
  });

  test("returns each result of forked workers whole", async () => {
    const source = `import multiprocessing
fork = multiprocessing.get_context("fork")
def show(n): display(str(n) * 200_000)
with fork.Pool(4) as pool: pool.map(show, range(8))`;
    const texts = (await run(source)).results.map(({ text = "" }) => `${[...new Set(text)].join("")} ${text.length}`);
    expect(texts.sort()).toEqual(Array.from({ length: 8 }, (_, n) => `'${n} 200002`));
  });

  test("returns no partial result of a forked worker that is killed", async () => {
    const source = `import multiprocessing
fork = multiprocessing.get_context("fork")
def flood(shown):
    while True: display("x" * 500_000); shown.release()
shown = fork.Semaphore(0)
workers = [fork.Process(target=flood, args=(shown,)) for _ in range(3)]
for worker in workers: worker.start()
for worker in workers: shown.acquire(); worker.kill(); worker.join()
last = fork.Process(target=display, args=(1,)); last.start(); last.join()`;
    expect([...new Set((await run(source)).results.map(({ text }) => text?.length))]).toEqual([500_002, 1]);
  });

  test.each(["task = asyncio.create_task(work()); await asyncio.sleep(0)", "task = asyncio.ensure_future(work())"])(
    "runs a task between calls, and survives its exit: %s",
    async (startTask) => {
      const { session } = await ownSession(mode === "with" ? {} : withoutIPython);
      const source = `import asyncio, os
asyncio.set_event_loop(asyncio.new_event_loop())
async def work():
    while not os.path.exists("go"): await asyncio.sleep(0.01)
    print("between"); display(1); os.mkdir("done")
    raise SystemExit
${startTask}`;
      expect((await session.runCode(source)).error).toBeUndefined();
      await session.exec(": > go; until test -e done; do sleep 0.01; done");
      expect(await session.runCode("await asyncio.sleep(0, task.done())")).toMatchObject({
        text: "True",
        stdout: "between\n",
        stderr: expect.stringContaining("a result was discarded"),
      });
    },
  );

  test("keeps the precision of times and nested numbers in a table", async () => {
    const source = `import pandas as pd
pd.DataFrame({"at": [pd.Timestamp("2024-01-02 03:04:05.000006")], "list": [[0.1 + 0.2, 2**60 + 1]]})`;
    expect((await run(source)).results[0]?.table?.rows).toEqual([
      ["2024-01-02T03:04:05.000006", "[0.30000000000000004, 1152921504606846977]"],
    ]);
  });

  test("sets environment variables for one call", async () => {
    expect((await run("import os; os.getenv('ONCE')", { env: { ONCE: "1" } })).text).toBe("'1'");
    expect((await run("os.getenv('ONCE', 'unset')")).text).toBe("'unset'");
  });

  test("returns DataFrames as text, HTML and a table", async () => {
    const frame = "pd.DataFrame({'n': [1.5, None], 'day': pd.to_datetime(['2024-01-02', None]), 3: [[1], 'b']})";
    const [result] = (await run(`import pandas as pd\n${frame}.set_axis(['x', 'y'])`)).results;
    expect(result).toMatchObject({ isLastValue: true, html: expect.stringContaining("<table") });
    expect(result?.table).toEqual({
      columns: ["n", "day", "3"],
      index: ["x", "y"],
      rows: [
        [1.5, "2024-01-02T00:00:00.000", "[1]"],
        [null, null, "b"],
      ],
      totalRows: 2,
    });
    const numbers =
      "pd.DataFrame({'id': [1234567890123456789, 7], 'x': [1.23456789e-12, float('inf')], 'b': [True, False]})";
    expect((await run(numbers)).results[0]?.table?.rows).toEqual([
      ["1234567890123456789", 1.23456789e-12, true],
      [7, "inf", false],
    ]);
    const long = (await run("pd.Series(range(5000), name='n')")).results[0]?.table;
    expect([long?.rows.length, long?.totalRows]).toEqual([1000, 5000]);
    const wide = (await run("pd.DataFrame({'text': ['x' * 100_000] * 8})")).results[0]?.table;
    expect([wide?.rows.length, wide?.totalRows]).toEqual([2, 8]);
  });

  test("returns each plot as a PNG image, with or without show()", async () => {
    const source = "import matplotlib.pyplot as plt\nplt.plot([1, 2])\nplt.show()\nplt.bar([1], [2]);";
    const { results, error } = await run(source);
    expect(error).toBeUndefined();
    expect(results.map(({ png }) => png?.toString("hex", 0, 8))).toEqual([pngSignature, pngSignature]);
    expect(results.map(({ png }) => png?.subarray(-8, -4).toString())).toEqual(["IEND", "IEND"]);
    expect((await run("1")).results).toHaveLength(1);
  });

  test("returns saved images, and dictionaries as JSON, only in an E2B sandbox", async () => {
    const source = "from PIL import Image\nImage.new('RGB', (1, 1)).save('dot.png')\n{'a': [1]}";
    const { name: context } = await fixture.session.createContext({ env: { E2B_SANDBOX: "true" } });
    const [image, value] = (await run(source, { context })).results;
    expect([image?.png?.toString("hex", 0, 8), value?.json]).toEqual([pngSignature, { a: [1] }]);
    expect((await run(source)).results.map(({ json }) => json)).toEqual([undefined]);
    expect((await run("{1: 'a', '1': 'b'}", { context })).results[0]?.json).toBeUndefined();
    await fixture.session.removeContext(context);
  });

  test("returns the representations that an object defines, however large", async () => {
    const source = `class Page:
    def _repr_html_(self): return "é😀" * 500_000
    def _repr_json_(self): return {"a": [1, 2**53 + 1]}
Page()`;
    const [result] = (await run(source)).results;
    expect(result?.json).toEqual({ a: [1, 2n ** 53n + 1n] });
    expect(result?.html === "é😀".repeat(500_000)).toBe(true);
  });

  test.each([
    ["a loop", "while True: pass"],
    ["a sleep", "import time; time.sleep(300)"],
    ["a subprocess", "import subprocess; subprocess.run(['sleep', '300'])"],
    ["an await", "import asyncio; await asyncio.sleep(300)"],
    ["a flood of results", "while True: display('x' * 100_000)"],
  ])("interrupts %s, and keeps the variables", async (name, source) => {
    const { execution } = await start(fixture.session, `kept = '${name}'\nprint('running')\n${source}`);
    await fixture.connect().interrupt();
    expect((await execution).error?.name).toBe("KeyboardInterrupt");
    expect((await run("kept")).text).toBe(`'${name}'`);
  });

  if (mode === "without") return;

  test("runs magics and shell commands", async () => {
    expect((await run("!echo hello")).stdout).toBe("hello\n");
    expect((await run("%%bash\necho cell")).stdout).toBe("cell\n");
    expect((await run("%matplotlib inline")).error).toBeUndefined();
    expect((await run("%nothing")).error?.name).toBe("UsageError");
    expect((await run("len?")).results[0]?.text).toContain("number of items");
    const { results } = await run("from IPython.display import display, Latex\ndisplay(Latex('$x$'))");
    expect(results[0]?.formats["text/latex"]).toBe("$x$");
  });
});

describe("JavaScript", () => {
  let fixture: Fixture;
  const language = "javascript";
  const run = (source: string, options?: RunCodeOptions) => fixture.session.runCode(source, { language, ...options });
  beforeAll(async () => {
    fixture = await openSession();
    writeFileSync(`${fixture.workingDir}/esm.mjs`, "export default 1; export const two = 2;");
    writeFileSync(`${fixture.workingDir}/common.cjs`, "exports.three = 3;");
    return fixture.close;
  });

  test.each<[string, readonly string[], string | undefined]>([
    ["keeps variables", ["let a = 1; const { b, c: [d = 3], ...e } = { b: 2, c: [] }", "a + b + d"], "6"],
    ["redeclares variables", ["const r = 1", "let r = 2", "function r() {}", "class r {}", "const r = 5; r"], "5"],
    ["resets a redeclared variable", ["let u = 1", "let u", "typeof u"], "undefined"],
    ["hoists functions", ["const h = later(); function later() { return later.name }", "h"], "later"],
    ["calls the latest definition", ["function f() { return g() } function g() {}", "g = () => 7", "f()"], "7"],
    ["keeps var from blocks", ["for (var i = 0; i < 2; i++) { var j = i } for (var k of [4]);", "i + j + k"], "7"],
    [
      "keeps block scopes",
      ["{ const inner = 1 } (() => { var local })()", "typeof inner + typeof local"],
      "undefinedundefined",
    ],
    ["needs no semicolons", ["const p = 1\nclass Q {}\n[p]\nconst s = { p }\ns.p // comment"], "1"],
    ["awaits at the top level", ["const w = await Promise.resolve(8)", "for await (const n of [1]) w + n\nw"], "8"],
    ["awaits a promise that is the last value", ["Promise.resolve(9)"], "9"],
    ["requires modules", ["require('./common.cjs').three"], "3"],
    ["imports modules dynamically", ["const get = () => import('./esm.mjs')", "(await get()).two"], "2"],
    [
      "imports modules statically",
      ["import one, { two as t } from './esm.mjs'\nimport * as os from 'os'", "one + t + os.EOL"],
      "3\n",
    ],
    ["accepts exports", ["export const x = 1; export function y() { return 2 }", "x + y()"], "3"],
    ["reads braces as an object", ["{ a: 1, b: 2 }"], "{ a: 1, b: 2 }"],
    ["leaves strings alone", ["`const await import('x')`"], "const await import('x')"],
    ["has no value after a declaration", ["const nothing = 1"], undefined],
  ])("%s", async (_, sources, text) => {
    const executions = [];
    for (const source of sources) executions.push(await run(source));
    expect(executions.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(executions.at(-1)?.text).toBe(text);
  });

  test("streams output, and returns objects as JSON and images as PNG", async () => {
    const source = `console.log("x".repeat(200_000)); console.error("é");
require("child_process").execSync("echo $ONCE", { stdio: "inherit" });
display(Buffer.from("${pngSignature}00", "hex"));
({ a: ["😀".repeat(20_000)] })`;
    const { stdout, stderr, results } = await run(source, { env: { ONCE: "child" } });
    expect({ stdout, stderr }).toEqual({ stdout: `${"x".repeat(200_000)}\nchild\n`, stderr: "é\n" });
    expect(results).toMatchObject([
      { isLastValue: false, png: Buffer.from(`${pngSignature}00`, "hex") },
      { isLastValue: true, json: { a: ["😀".repeat(20_000)] } },
    ]);
    expect((await run("process.env.ONCE")).text).toBeUndefined();
  });

  test.each<[string, unknown]>([
    ["[new Date(0), { a: undefined }, new (class { b = 1 })()]", ["1970-01-01T00:00:00.000Z", {}, { b: 1 }]],
    ["[new Map([[1, 2]])]", undefined],
    ["[new Set([1])]", undefined],
    ["[new Error('x')]", undefined],
    ["[new (class { #hidden = 1 })()]", undefined],
    ["[NaN]", undefined],
    ["[() => 1]", undefined],
    ["[-1e20, 0.1 + 0.2, '100000000000000000000']", [-1e20, 0.1 + 0.2, "100000000000000000000"]],
  ])("has JSON only if it keeps the data of %s", async (source, json) => {
    expect((await run(source)).results.map((result) => result.json)).toEqual([json]);
  });

  test("returns errors with their line, and survives errors in callbacks", async () => {
    const { error } = await run("const fine = 1\nawait null\nnull.x");
    expect(error).toMatchObject({ name: "TypeError", traceback: expect.stringMatching(/\n +at <cell-\d+>:3:\d+$/) });
    expect((await run("1 +\n)")).error).toMatchObject({
      name: "SyntaxError",
      traceback: expect.stringContaining(":2\n)\n^"),
    });
    expect((await run("throw 'text'")).error).toMatchObject({ name: "Error", message: "text" });
    expect((await run("import { absent } from 'os'")).error?.message).toContain("named 'absent'");
    expect((await run("void Promise.reject(new Error('stray'))")).stderr).toContain("Uncaught Error: stray");
    expect((await run("fine")).text).toBe("1");
  });

  test.each([
    ["a loop", "while (true);"],
    ["a loop after an await", "await new Promise((resolve) => setTimeout(resolve)); while (true);"],
    ["a loop of awaits", "while (true) await null"],
    ["a loop in a timer", "await new Promise(() => setTimeout(() => { while (true); }))"],
    ["an await", "await new Promise(() => {})"],
  ])("interrupts %s, and keeps the variables", async (name, source) => {
    const { execution } = await start(fixture.session, `const kept = '${name}'; console.log('running'); ${source}`, {
      language,
    });
    await fixture.session.interrupt(language);
    expect((await execution).error?.name).toBe("InterruptError");
    expect((await run("await new Promise((resolve) => setTimeout(resolve)); kept")).text).toBe(name);
  });

  test("interrupted code does not continue", async () => {
    const source = "let step = 1, go; console.log(); await new Promise((resolve) => { go = resolve }); step = 2";
    const { execution } = await start(fixture.session, source, { language });
    await fixture.session.interrupt(language);
    await execution;
    expect((await run("go(); await new Promise(setImmediate); step")).text).toBe("1");
  });
});

describe("contexts", () => {
  test("have separate variables, and can be listed, restarted and removed", async () => {
    const { session, workingDir } = await ownSession(withoutIPython);
    await session.makeDirectory("sub");
    const context = await session.createContext({ name: "own", directory: "sub", env: { OF: "own" } });
    expect(context).toEqual({ name: "own", language: "python", directory: `${workingDir}/sub`, state: "Idle" });
    const where = "import os; x = 1; print(os.getcwd(), os.environ['OF'])";
    expect((await session.runCode(where, { context })).stdout).toBe(`${workingDir}/sub own\n`);
    expect((await session.runCode("x")).error?.name).toBe("NameError");
    const { execution } = await start(session, "import time; print(); time.sleep(300)", { context });
    const states = (await session.listContexts()).map(({ name, state }) => `${name} ${state}`);
    expect(states).toEqual(["python Idle", "javascript Stopped", "own Busy"]);
    const failed = expect(execution).rejects.toThrow('context "own" was restarted; its variables are lost');
    await session.restartContext(context);
    await failed;
    expect(await session.runCode("x", { context })).toMatchObject({ error: { name: "NameError" }, executionCount: 1 });
    await session.removeContext(context);
    await session.removeContext("python");
    expect((await session.listContexts()).map(({ state }) => state)).toEqual(["Stopped", "Stopped"]);
    await expect(session.runCode("1", { context })).rejects.toMatchObject({ reason: "NotFound" });
  });

  test("reject bad requests with the field and the rule", async () => {
    const { session } = await ownSession(withoutIPython);
    await expect(session.createContext({ name: "python" })).rejects.toMatchObject({ reason: "AlreadyExists" });
    await expect(session.createContext({ name: "a:b" })).rejects.toThrow("operation.createContext.name");
    await expect(session.createContext({ directory: "/etc" })).rejects.toThrow("outside the session");
    await expect(session.createContext({ directory: "absent" })).rejects.toThrow(/could not start.*does not exist/);
    await expect(session.runCode("1", { context: "python", language: "javascript" })).rejects.toThrow("runs python");
    await expect(session.runCode("1", { env: { "A=B": "" } })).rejects.toThrow('runCode.env: "A=B" is not valid');
    await expect(session.runCode("1", { lang: "r" } as RunCodeOptions)).rejects.toThrow('unknown option "lang"');
    expect(await session.listContexts()).toHaveLength(2);
  });

  test("are limited in number, and report a language that the image lacks", async () => {
    const bin = mkdtempSync(`${root}/bin-`);
    symlinkSync("/bin/sh", `${bin}/sh`);
    // This Python never becomes ready, so its contexts cost nothing.
    writeFileSync(`${bin}/python3`, "#!/bin/sh\nexec /bin/sleep 300", { mode: 0o755 });
    const { session } = await ownSession({ PATH: bin });
    await expect(session.runCode("1", { language: "javascript" })).rejects.toThrow("node is not in PATH");
    for (let count = 2; count < maxContexts; count++) session.createContext().catch(() => {});
    await expect(session.createContext()).rejects.toThrow(`already has ${maxContexts} contexts`);
    await expect(session.runCode("1", { timeoutSeconds: 0.01 })).rejects.toThrow("before the code started");
  });

  test("run calls in order, and deliver output from between calls with the next call", async () => {
    const { session } = await ownSession(withoutIPython);
    const calls = ["n = []", "n.append(1)", "n.append(2)", "n"].map((source) => session.runCode(source));
    expect((await Promise.all(calls)).at(-1)?.text).toBe("[1, 2]");
    await session.runCode("import os; os.system('mkfifo go done; (cat go; echo late; echo > done) &')");
    await session.exec(": > go; cat done");
    expect((await session.runCode("print('now')")).stdout).toBe("late\nnow\n");
  });
});

describe("failures", () => {
  test("a timeout interrupts the code, and kills an interpreter that ignores the interrupt", async () => {
    const { session, graces } = await ownSession(withoutIPython);
    await session.runCode("import signal, time; x = 1");
    await expect(session.runCode("time.sleep(300)", { timeoutSeconds: 0.1 })).rejects.toMatchObject({
      reason: "TimedOut",
      message: "the call exceeded its timeout of 0.1 s; the code was interrupted, and its variables are kept",
    });
    expect((await session.runCode("x")).text).toBe("1");
    await session.runCode("signal.signal(signal.SIGINT, signal.SIG_IGN)");
    const stuck = session.runCode("time.sleep(300)", { timeoutSeconds: 0.1 });
    await expect.poll(() => graces.size).toBe(1);
    for (const endGrace of graces) endGrace();
    await expect(stuck).rejects.toMatchObject({
      reason: "TimedOut",
      message: expect.stringMatching(/was killed.*variables are lost/),
    });
    expect((await session.runCode("x")).error?.name).toBe("NameError");
  });

  test("a call that nobody reads is paused, and aborting it frees the context", async () => {
    const { session } = await ownSession(withoutIPython);
    const abort = new AbortController();
    const printed = Promise.withResolvers<void>();
    const onStdout = () => {
      printed.resolve();
      return new Promise((resolve) => abort.signal.addEventListener("abort", resolve));
    };

    const flood = session.runCode("for n in range(10**9): print('x' * 10_000)", { signal: abort.signal, onStdout });
    await printed.promise;
    await session.exec("true");
    abort.abort(new Error("enough"));
    await expect(flood).rejects.toThrow("enough");
    expect((await session.runCode("n < 10**5")).text).toBe("True");
  });

  test("the end of an interpreter is reported once, with the last output", async () => {
    const { session } = await ownSession(withoutIPython);
    await expect(session.runCode("import os; print('last'); os._exit(7)")).rejects.toMatchObject({
      reason: "Lost",
      message: 'the interpreter of context "python" exited with code 7; its variables are lost',
      stdout: "last\n",
    });
    await session.exec(`kill -KILL ${(await session.runCode("import os; os.getpid()")).text}`);
    await expect.poll(async () => (await session.listContexts())[0]?.state).toBe("Stopped");
    await expect(session.runCode("1")).rejects.toThrow("was killed by SIGKILL before this call, which did not run");
    expect((await session.runCode("1")).text).toBe("1");
  });

  test("an interpreter that sends an invalid message is stopped", async () => {
    const { session } = await ownSession(withoutIPython);
    const source = "display.__globals__['send']({'type': 'result', 'isLastValue': 'yes'})";
    await expect(session.runCode(source)).rejects.toThrow(/invalid message \(isLastValue: /);
  });

  test("a call survives a broken connection, and does not run again after the agent restarts", async () => {
    const fixture = await ownSession(withoutIPython);
    const { session } = fixture;
    await session.exec("mkfifo go");
    const source = "open('runs', 'a').write('x'); print('a'); open('go').read(); print('b')";
    const first = await start(session, source);
    fixture.breakConnections();
    await session.exec(": > go");
    expect((await first.execution).stdout).toBe("a\nb\n");
    const second = await start(session, source);
    fixture.restartAgent();
    await expect(second.execution).rejects.toMatchObject({ reason: "Lost", stdout: "a\n" });
    await expect(session.runCode("1")).rejects.toThrow("were lost when the Pod's agent restarted");
    expect((await session.runCode("open('runs').read()")).text).toBe("'xx'");
    expect((await session.operations()).filter(({ state }) => state !== "Done")).toEqual([]);
  });
});
