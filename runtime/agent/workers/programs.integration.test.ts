/** Runs the Python, Node.js and bash worker programs as real processes. */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { systemClock } from "#system/clock.ts";
import { unlessErrno } from "#util/fallback.ts";
import { programFiles } from "../handlers/program-files.ts";
import { CallFailedError } from "./call.ts";
import { ShellLink } from "./shell-link.ts";
import type { Worker } from "./worker.ts";
import { listenForWorkers, type WorkerPort } from "./worker-port.ts";

const maxAnswerBytes = 100_000;
let directory = "";
let port: WorkerPort;
const children = new Set<ChildProcess>();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "fn-"));
  await mkdir(join(directory, "programs"));
  for (const name of ["worker.py", "worker.mjs", "worker.sh"] as const) {
    for (const file of Object.entries(programFiles(join(directory, "programs"), name))) await writeFile(...file);
  }

  port = await listenForWorkers(join(directory, "s"), maxAnswerBytes, systemClock);
});
afterAll(async () => {
  for (const child of children) killGroup(child);
  port.close();
  await rm(directory, { recursive: true, force: true });
});

const program = (name: string) => join(directory, "programs", name);

function start(command: string, args: readonly string[], env: Record<string, string>): ChildProcess {
  const child = spawn(command, args, {
    cwd: directory,
    env: { ...process.env, ...env },
    stdio: ["pipe", "pipe", "ignore"],
    detached: true,
  });
  children.add(child);
  // A surviving process keeps the pipe open.
  child.on("close", () => children.delete(child));
  return child;
}

/** Ends the worker's processes too, as the executor does. They could otherwise print for the rest of the test run. */
function killGroup({ pid }: ChildProcess): void {
  if (pid !== undefined) unlessErrno(["ESRCH"], () => process.kill(-pid, "SIGKILL"));
}

async function connected(command: string, args: readonly string[]): Promise<Worker> {
  const name = randomUUID();
  const secret = randomUUID();
  const expected = port.expect(name, secret);
  start(command, args, { KRUNTIME_WORKER: JSON.stringify({ name, secret, maxAnswerBytes }) });
  return expected.connected;
}

async function python(source: string, handler = "handle"): Promise<Worker> {
  const module = `m${randomUUID().replaceAll("-", "")}`;
  await writeFile(join(directory, `${module}.py`), source);
  return connected("python3", ["-u", program("worker.py"), port.path, `${module}.${handler}`]);
}

async function node(source: string, handler = "handle"): Promise<Worker> {
  const file = `${randomUUID()}.mjs`;
  await writeFile(join(directory, file), source);
  return connected(process.execPath, [program("worker.mjs"), port.path, file, handler]);
}

async function bash(source: string, handler = "handle"): Promise<Worker> {
  const file = `${randomUUID()}.sh`;
  await writeFile(join(directory, file), source);
  const child = start("bash", [program("worker.sh"), file, handler], {});
  const link: ShellLink = new ShellLink({
    connection: { write: (bytes) => child.stdin?.write(bytes), destroy: () => killGroup(child) },
    maxAnswerBytes,
    mark: randomUUID,
    async writeInput(body) {
      const path = join(directory, randomUUID());
      await writeFile(path, body);
      return path;
    },
  });
  child.stdout?.on("data", (chunk: Buffer) => link.receive(chunk));
  child.on("exit", () => link.close("the worker ended"));
  return link;
}

/** Calls the handler and returns its response as a string. */
async function call(worker: Worker, body = "", contentType?: string) {
  const sent = { id: "c1", body: Buffer.from(body), ...(contentType !== undefined && { contentType }) };
  const { response, free } = await worker.call(sent);
  const parts: string[] = [];
  for await (const chunk of response.chunks ?? []) parts.push(chunk.toString());
  await free;
  const { chunks: _, body: whole, ...rest } = response;
  return { ...rest, text: whole?.toString() ?? parts };
}

async function failure(work: Promise<unknown>): Promise<Pick<CallFailedError, "reason" | "message" | "trace">> {
  const error = await work.then(
    () => new Error("it did not fail"),
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof CallFailedError)) throw error;
  return error;
}

const json = { contentType: "application/json" };

test.each([
  ["python3", "worker.py", "abstract.py", "def handle(event):\n    return 42", ["abstract.handle"]],
  [process.execPath, "worker.mjs", "abstract.mjs", "export const handle = () => 42", ["abstract.mjs", "handle"]],
])("$1 connects through an abstract socket, as it must under gVisor", async (command, name, file, source, args) => {
  const abstract = await listenForWorkers(join(directory, "unused"), maxAnswerBytes, systemClock, true);
  onTestFinished(() => abstract.close());
  await writeFile(join(directory, file), source);
  const { connected } = abstract.expect(name, "secret");
  const KRUNTIME_WORKER = JSON.stringify({ name, secret: "secret", maxAnswerBytes });
  start(command, [program(name), abstract.path, ...args], { KRUNTIME_WORKER });
  const worker = await connected;
  await worker.ready();
  expect(await call(worker)).toMatchObject({ text: "42" });
});

describe.each([
  {
    language: "Python",
    start: python,
    double: "def handle(event): return event['n'] * 2",
    state: "seen = []\ndef handle(event, context):\n  seen.append(event)\n  return [len(seen), context.call_id]",
    waits: "import asyncio\nasync def handle():\n  await asyncio.sleep(0)\n  return 'done'",
    bytes: "def handle(event): return bytes([0, 1]) + event",
    throws: "def handle(event):\n  raise KeyError('name')",
    broken: "import nothing_of_that_name",
    yields: "def handle(event):\n  for n in range(event): yield {'n': n}",
    endless:
      "closed = []\ndef handle(event):\n  if event == 'closed?': return closed\n  return count()\ndef count():\n  try:\n    while True: yield 1\n  finally: closed.append(1)",
    large: "def handle(event): return 'x' * event",
    http: "def handle(event, context):\n  return context.response('<p>', status=201, headers={'x-a': 1}, content_type='text/html')",
    exits: "import os\ndef handle(event): os._exit(3)",
    prints: "def handle(event):\n  print('to the log')\n  return 1",
  },
  {
    language: "Node",
    start: node,
    double: "export const handle = (event) => event.n * 2;",
    state:
      "const seen = []; export const handle = (event, { callId }) => { seen.push(event); return [seen.length, callId]; };",
    waits: "export const handle = async () => { await null; return 'done'; };",
    bytes: "export const handle = (event) => Buffer.concat([Buffer.of(0, 1), event]);",
    throws: "export function handle() { throw new RangeError('name'); }",
    broken: "import 'nothing-of-that-name';",
    yields: "export function* handle(event) { for (let n = 0; n < event; n++) yield { n }; }",
    endless:
      "const closed = []; async function* count() { try { for (;;) yield 1; } finally { closed.push(1); } }\nexport const handle = (event) => (event === 'closed?' ? closed : count());",
    large: "export const handle = (event) => 'x'.repeat(event);",
    http: "export const handle = (event, { Response }) => new Response('<p>', { status: 201, headers: { 'x-a': 1 }, contentType: 'text/html' });",
    exits: "export const handle = () => process.exit(3);",
    prints: "export const handle = () => { console.log('to the log'); return 1; };",
  },
])("a worker for $language", ({ start: load, ...source }) => {
  test("accepts and returns JSON, and keeps its state between calls", async () => {
    const doubling = await load(source.double);
    await doubling.ready();
    expect(await call(doubling, '{"n":21}')).toEqual({ ...json, text: "42" });
    const counting = await load(source.state);
    await counting.ready();
    await call(counting, "1");
    expect(await call(counting, "")).toEqual({ ...json, text: '[2,"c1"]' });
    expect(counting).toMatchObject({ calls: 2 });
    expect(counting.memoryBytes).toBeGreaterThan(1_000_000);
  });

  test("awaits asynchronous handlers, passes bytes through, and keeps printed output out of the response", async () => {
    const waiting = await load(source.waits);
    await waiting.ready();
    expect(await call(waiting)).toEqual({ ...json, text: '"done"' });
    const bytes = await load(source.bytes);
    await bytes.ready();
    const response = await call(bytes, "ab", "image/png");
    expect(response).toEqual({ contentType: "application/octet-stream", text: "\0\x01ab" });
    const printing = await load(source.prints);
    await printing.ready();
    expect(await call(printing)).toEqual({ ...json, text: "1" });
  });

  test("reports an error, and accepts the next call", async () => {
    const throwing = await load(source.throws);
    await throwing.ready();
    const error = await failure(call(throwing));
    expect(error).toMatchObject({ reason: "HandlerFailed", message: expect.stringMatching(/Error: '?name/) });
    expect(error.trace).toContain("handle");
    expect(await failure(call(throwing, "{"))).toMatchObject({ reason: "InvalidInput" });
    expect(await failure((await load(source.broken)).ready())).toMatchObject({
      reason: "HandlerFailed",
      message: expect.stringMatching(/cannot be loaded: .*nothing.of.that.name/),
    });
    expect(await failure((await load(source.double, "other")).ready())).toMatchObject({
      message: expect.stringMatching(/(no function|not export a function named) .other/),
    });
  });

  test("streams a generator's items, and closes the generator when the reader stops", async () => {
    const yielding = await load(source.yields);
    await yielding.ready();
    expect(await call(yielding, "2")).toEqual({ ...json, text: ['{"n":0}', '{"n":1}'] });
    expect(await call(yielding, "0")).toEqual({ ...json, text: [] });
    const endless = await load(source.endless);
    await endless.ready();
    const { response, free } = await endless.call({ id: "c", body: Buffer.alloc(0) });
    for await (const chunk of response.chunks ?? []) {
      expect(chunk.toString()).toBe("1");
      break;
    }

    await free;
    expect(await call(endless, '"closed?"')).toMatchObject({ text: "[1]" });
  });

  test("lets the handler set status and headers, and rejects an oversized response", async () => {
    const http = await load(source.http);
    await http.ready();
    expect(await call(http)).toEqual({ contentType: "text/html", status: 201, headers: { "x-a": "1" }, text: "<p>" });
    const large = await load(source.large);
    await large.ready();
    expect(await failure(call(large, "100000"))).toMatchObject({
      reason: "AnswerTooLarge",
      message: expect.stringContaining("100002 bytes; the limit is 100000"),
    });
    expect((await call(large, "10")).text).toHaveLength(12);
  });

  test("is detected when it exits during a call", async () => {
    const exiting = await load(source.exits);
    await exiting.ready();
    expect(await failure(call(exiting))).toMatchObject({ reason: "WorkerLost" });
    expect(await exiting.disconnected).toBe("the worker ended");
  });
});

describe("a worker for bash", () => {
  const text = "text/plain; charset=utf-8";

  test("passes the body as standard input and returns the output byte for byte", async () => {
    const worker = await bash("echo to the log; n=0\nhandle() { n=$((n + 1)); echo $n $KRUNTIME_CALL_ID; cat; }");
    await worker.ready();
    expect(await call(worker, "a\0b\n\n")).toEqual({ contentType: text, text: "1 c1\na\0b\n\n" });
    expect(await call(worker)).toEqual({ contentType: text, text: "1 c1\n" });
  });

  test("reports an error, and accepts the next call", async () => {
    const worker = await bash('handle() { read -r code; printf "code %s" "$code"; exit "$code"; }');
    await worker.ready();
    expect(await failure(call(worker, "3\n"))).toMatchObject({
      message: expect.stringContaining("exited with code 3"),
    });
    expect(await call(worker, "0\n")).toMatchObject({ text: "code 0" });
    const missing = await bash("other() { :; }");
    expect(await failure(missing.ready())).toMatchObject({ message: expect.stringContaining("no function handle") });
  });

  test("is stopped if it prints too much", async () => {
    const worker = await bash("handle() { yes; }");
    await worker.ready();
    expect(await failure(call(worker))).toMatchObject({ reason: "AnswerTooLarge" });
    expect(worker.isDisconnected).toBe(true);
  });
});

test("rejects a program that does not know the worker's secret", async () => {
  const expected = port.expect("mine", "right");
  await writeFile(join(directory, "any.py"), "def handle(): pass");
  const env = { KRUNTIME_WORKER: JSON.stringify({ name: "mine", secret: "wrong", maxAnswerBytes }) };
  const child = start("python3", [program("worker.py"), port.path, "any.handle"], env);
  await new Promise((resolve) => child.on("exit", resolve));
  expect(await Promise.race([expected.connected, "nobody"])).toBe("nobody");
  expected.forget();
});

async function loaded(started: Promise<Worker>): Promise<Worker> {
  const worker = await started;
  await worker.ready();
  return worker;
}

test.each([
  ["", "false | cat; echo done", "exited with code 1"],
  ["", "seq 1000000 | head -n 1", "exited with code 141; broken pipe"],
  ["set +e", "false; false | cat", "exited with code 1"],
])("bash: after %j, a failure inside a pipeline fails %j", async (head, body, message) => {
  const worker = await loaded(bash(`${head}\nhandle() { ${body}; }`));
  expect(await failure(call(worker, ""))).toMatchObject({ message: expect.stringContaining(message) });
});

test("bash: a file can let its commands fail", async () => {
  const worker = await loaded(bash("set +e\nhandle() { false | cat; echo done; }"));
  expect((await call(worker, "")).text).toBe("done\n");
});

test("bash: the file's strict mode and variables apply to the function, but not to its worker", async () => {
  const head = "set -euo pipefail; IFS=$'\\n\\t'; id=1 input=2 mark=3 file=4 function=5";
  const worker = await loaded(bash(`${head}\nhandle() { (exit "$(cat)"); echo "$id$input$mark$file$function"; }`));
  expect(await failure(call(worker, "3"))).toMatchObject({
    reason: "HandlerFailed",
    message: expect.stringContaining("exited with code 3"),
  });
  expect((await call(worker, "0")).text).toBe("12345\n");
});

test.each([
  ["Node", () => node('export function* handle(n) { yield "x".repeat(n); }')],
  ["Python", () => python('def handle(n):\n  yield "x" * n')],
])("%s: after an oversized item the next call succeeds, even with a byte order mark", async (_, start) => {
  const worker = await loaded(start());
  expect(await failure(call(worker, "200000"))).toMatchObject({ reason: "AnswerTooLarge" });
  expect((await call(worker, "\uFEFF1")).text).toEqual(['"x"']);
});

test.each([
  ["return 2.0 ** 9999", "OverflowError"],
  ['return float("nan")', "JSON"],
  ["return context.response(status=42)", "status 42"],
  ['return context.response(headers={"x-a": "1\\n2"})', "x-a"],
  ['return context.response(headers={"a b": "1"})', "a b"],
  ['return context.response(content_type="€")', "content-type"],
])("Python: a handler that does `%s` fails with an explanation", async (line, why) => {
  const worker = await loaded(python(`def handle(event, context):\n  ${line}`));
  expect(await failure(call(worker))).toMatchObject({ reason: "HandlerFailed", message: expect.stringContaining(why) });
});

const headers =
  '{"Content-Type": "text/html", "Content-Length": "1", "Transfer-Encoding": "chunked", "Kruntimes-Failure": "x", "X-Mine": "1"}';

test.each([
  ["Python", () => python(`def handle(event, context):\n  return context.response("<p>", 201, ${headers})`)],
  [
    "Node",
    () =>
      node(
        `export const handle = (_, { Response }) => new Response("<p>", { status: 201, headers: new Headers(${headers}) });`,
      ),
  ],
  [
    "the Response of fetch",
    () => node(`export const handle = () => new Response("<p>", { status: 201, headers: ${headers} });`),
  ],
])("%s: a handler can set the response type, but not its length or the platform's headers", async (_, start) => {
  expect(await call(await loaded(start()))).toEqual({
    status: 201,
    contentType: "text/html",
    headers: { "x-mine": "1" },
    text: "<p>",
  });
});

const octets = "application/octet-stream";
const plainText = "text/plain; charset=utf-8";
const evaluating = `import { Readable } from "node:stream";
const abc = new TextEncoder().encode("abc");
export const handle = (event, context) => eval("(" + event + ")");`;

/** One worker that evaluates each expression, because starting a process for each would be slow. */
function evaluator(start: () => Promise<Worker>) {
  let worker: Promise<Worker> | undefined;
  return async (expression: string) => {
    worker ??= loaded(start());
    return call(await worker, expression, "text/plain");
  };
}

const inNode = evaluator(() => node(evaluating));
const inPython = evaluator(() =>
  python("import io\ndef handle(event, context): return eval(event, {'io': io, 'context': context})"),
);

test.each([
  ["abc.buffer.slice(0, 3)", { contentType: octets, text: "abc" }],
  ["new DataView(abc.buffer, 1, 2)", { contentType: octets, text: "bc" }],
  ["Uint16Array.of(0x6161)", { contentType: octets, text: "aa" }],
  ["new Blob([abc], { type: 'image/png' })", { contentType: "image/png", text: "abc" }],
  ["new Blob([abc]).stream()", { contentType: octets, text: ["abc"] }],
  ["Readable.from(['a', abc])", { contentType: plainText, text: ["a", "abc"] }],
  ["Readable.from([{ n: 1 }, 'a'])", { ...json, isRaw: false, text: ['{"n":1}', '"a"'] }],
  ["Readable.from([])", { contentType: plainText, text: [] }],
  ["Readable.from(['x'.repeat(100001)])", { text: ["x".repeat(100_000), "x"] }],
  ["{ async *[Symbol.asyncIterator]() { yield 1; } }", { ...json, text: ["1"] }],
  ["new Map([['a', new Set([1])], ['b', Float32Array.of(0.5)]])", { text: '{"a":[1],"b":[0.5]}' }],
  [
    "{ a: {}, at: new Date(0), error: new Error('no') }",
    { text: '{"a":{},"at":"1970-01-01T00:00:00.000Z","error":{"name":"Error","message":"no"}}' },
  ],
  ["new context.Response(abc.buffer.slice(0, 3), { status: 201 })", { status: 201, text: "abc" }],
  [
    "new context.Response('é', { contentType: 'text/html; charset=latin1' })",
    { contentType: "text/html; charset=utf-8", text: "é" },
  ],
  [
    "new context.Response(Readable.from(['[', ']']), { status: 201, contentType: 'application/json' })",
    { ...json, status: 201, isRaw: true, text: ["[", "]"] },
  ],
  ["Response.json({ a: 1 })", { ...json, text: '{"a":1}' }],
  ["new Response(ReadableStream.from([abc, abc, abc]), { status: 201 })", { status: 201, text: ["abc", "abc", "abc"] }],
])("Node: the value %s arrives", async (expression, expected) => {
  expect({ isRaw: false, ...(await inNode(expression)) }).toMatchObject(expected);
});

test.each([
  ["bytearray(b'abc')", { contentType: octets, text: "abc" }],
  ["memoryview(b'abc')[1:]", { contentType: octets, text: "bc" }],
  ["io.BytesIO(b'a\\nb')", { contentType: octets, text: ["a\nb"] }],
  ["io.StringIO('é')", { contentType: plainText, text: ["é"] }],
  ["map(str, [1])", { ...json, text: ['"1"'] }],
  ["iter([b'x' * 100001])", { text: ["x".repeat(100_000), "x"] }],
  [
    "context.response(iter(['a', 'b']), 201, content_type='text/csv')",
    { status: 201, contentType: "text/csv", text: ["a", "b"] },
  ],
  [
    "context.response('é', content_type='text/html; charset=latin1')",
    { contentType: "text/html; charset=utf-8", text: "é" },
  ],
])("Python: the value %s arrives", async (expression, expected) => {
  expect(await inPython(expression)).toMatchObject(expected);
});

test.each([
  ["{ file: abc.buffer }", 'the ArrayBuffer in the field "file"', inNode],
  ["{ later: Promise.resolve(1) }", 'the Promise in the field "later"', inNode],
  ["{ body: Readable.from([]) }", 'the Readable in the field "body"', inNode],
  ["new Map([[{}, 1]])", "the Map cannot be sent", inNode],
  ["[1, abc].values()", "cannot mix", inNode],
  ["new context.Response(Readable.from([1]), { status: 42 })", "status 42", inNode],
  ["new context.Response(1, { headers: { a: {} } })", 'an object in the header "a"', inNode],
  ["iter([1, b'a'])", "cannot mix", inPython],
  ["{'a': b'a'}", "bytes is not JSON serializable", inPython],
])("the value %s is rejected, and the worker takes the next call", async (expression, why, evaluate) => {
  expect(await failure(evaluate(expression))).toMatchObject({
    reason: "HandlerFailed",
    message: expect.stringContaining(why),
  });
  expect((await evaluate("1")).text).toBe("1");
});

test.each([
  ["new context.Response(1, { headers: { 'Set-Cookie': ['a=1', 'b=2'], 'X-Accel-Redirect': '/a' } })", inNode],
  ["new context.Response(1, { headers: [['set-cookie', 'a=1'], ['Set-Cookie', 'b=2']] })", inNode],
  ["new Response(null, { headers: [['set-cookie', 'a=1'], ['set-cookie', 'b=2']] })", inNode],
  ["context.response(headers={'Set-Cookie': ['a=1', 'b=2'], 'x-unset': None})", inPython],
  ["context.response(headers=[('set-cookie', 'a=1'), (b'Set-Cookie', b'b=2')])", inPython],
])("%s keeps both values of the header", async (expression, evaluate) => {
  expect((await evaluate(expression)).headers).toEqual({ "set-cookie": ["a=1", "b=2"] });
});

test.each([
  ["{ code: 42, message: 'no luck' }", "{ code: 42, message: 'no luck' }", /no luck/],
  ["Object.create(null)", "[Object: null prototype] {}", /null prototype/],
  ["'a string'", "a string", /a string/],
  ["undefined", "undefined", /undefined/],
  [
    "new Error('outer', { cause: new RangeError('inner', { cause: { code: 7 } }) })",
    "Error: outer",
    /Caused by: RangeError: inner.*Caused by: { code: 7 }/s,
  ],
  ["new AggregateError([new Error('one'), new Error('two')], 'all')", "AggregateError: all", /one.*two/s],
  ["((error) => Object.assign(error, { cause: error }))(new Error('loop'))", "Error: loop", /Caused by: Error: loop$/],
])("Node: throwing %s is reported", async (thrown, message, trace) => {
  const error = await failure(inNode(`Promise.reject(${thrown})`));
  expect(error).toMatchObject({ reason: "HandlerFailed", message, trace: expect.stringMatching(trace) });
  expect(error.trace).not.toContain("worker.mjs");
});

test.each([
  ["Promise.reject(new Error('€'.repeat(LENGTH)))", inNode],
  ["(_ for _ in ()).throw(ValueError('€' * LENGTH))", inPython],
])("the error of %s reaches the agent whole or not at all", async (expression, evaluate) => {
  const messageFor = async (length: number) =>
    (await failure(evaluate(expression.replace("LENGTH", String(length))))).message;
  expect(await messageFor(30_000)).toContain("€".repeat(30_000));
  expect(await messageFor(40_000)).toBe("the error is too large to send; see the log");
});

test("Python: the trace has chained exceptions, and a cancelled task fails only its call", async () => {
  const worker = await loaded(
    python(`import asyncio
async def handle(event):
  if event: raise asyncio.CancelledError()
  try: {}["inner"]
  except KeyError as error: raise RuntimeError("outer") from error`),
  );
  expect(await failure(call(worker, "1"))).toMatchObject({ reason: "HandlerFailed", message: "CancelledError" });
  const { trace } = await failure(call(worker));
  expect(trace).toMatch(/KeyError: 'inner'.*direct cause.*RuntimeError: outer/s);
  expect(trace).not.toMatch(/worker\.py|base_events/);
});

test.each([
  "pair = asyncio.get_event_loop().run_until_complete(connect())",
  "loop = asyncio.new_event_loop(); asyncio.set_event_loop(loop); pair = loop.run_until_complete(connect())",
  "pair = asyncio.run(connect())",
])("Python: a connection opened at import time by `%s` works in calls", async (line) => {
  const worker = await loaded(
    python(`import asyncio, socket
async def connect(): return [await asyncio.open_connection(sock=end) for end in socket.socketpair()]
${line}
async def handle():
  pair[0][1].write(b"a")
  return await pair[1][0].read(1)`),
  );
  expect([(await call(worker)).text, (await call(worker)).text]).toEqual(["a", "a"]);
});
