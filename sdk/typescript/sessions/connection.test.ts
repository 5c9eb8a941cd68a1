import { getEventListeners } from "node:events";
import { PassThrough } from "node:stream";
import { beforeEach, expect, test } from "vitest";
import { commandOf, SessionFixture } from "#add-ons/sessions/testing/session-fixture.ts";
import { failure, type MessageSocket, StatusError, TransportError } from "#kube/transport.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";
import { sleep } from "#system/ports.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ConnectedSession } from "./connected.ts";
import { SessionConnection } from "./connection.ts";
import type { Content } from "./sandbox.ts";

let fixture: SessionFixture;
let connection: SessionConnection;
/** If set, connection attempts fail with this error. */
let rejection: Error | undefined;
let endReason: string | undefined;
let tries: number;
let answersPings: boolean;
let dropConnection: (reason?: Error) => void;

beforeEach(async () => {
  fixture = new SessionFixture();
  rejection = undefined;
  endReason = undefined;
  tries = 0;
  answersPings = true;
  const session = await fixture.open();
  const socket = (from: PassThrough, to: PassThrough): MessageSocket => ({
    protocol: "",
    messages: () => from,
    send: async (bytes) => void to.write(bytes),
    ping: () => (answersPings ? Promise.resolve() : new Promise(() => {})),
    close: () => void to.end(),
  });
  connection = new SessionConnection({
    clock: fixture.clock,
    random: seededRandom(1),
    getEndReason: async () => endReason,
    async open(signal) {
      // A client that retried without a delay would hang the test.
      if (++tries > 1000) throw new Error("too many tries");
      if (rejection !== undefined) throw rejection;

      const up = new PassThrough({ objectMode: true });
      const down = new PassThrough({ objectMode: true });
      dropConnection = (reason = new TransportError("cut")) => {
        up.destroy();
        down.destroy(reason);
      };

      signal.addEventListener("abort", () => answersPings || dropConnection());
      void session.connect(socket(up, down));
      return socket(down, up);
    },
  });
  await connection.connected;
  return () => connection.close();
});

/** Returns the outcome of a promise after some time. */
async function after(ms: number, promise: Promise<unknown>) {
  const outcome = promise.catch((error: Error) => error.message);
  await fixture.clock.elapse(ms);
  return Promise.race([outcome, "nothing yet"]);
}

const status = (code: number) => new StatusError(failure(code, "Refused", `status ${code}`));
const endless = commandOf({ durationMs: 1e9 }, { timeoutMs: 1e9 });

test("output of any size arrives once and in order across reconnects", async () => {
  const output = Array.from({ length: 20 }, (_, n) => ({ atMs: n * 50, data: `${n}`.padEnd(50_000) }));
  const operation = connection.begin("a", commandOf({ durationMs: 1000, output }));
  for (const ms of [60, 200]) fixture.clock.after(ms, () => dropConnection());
  const pieces = Array.fromAsync(operation.output(), ({ data }) => data.toString());
  expect(await after(5000, operation.result)).toEqual({ exitCode: 0 });
  expect((await pieces).join("")).toBe(output.map(({ data }) => data).join(""));
  expect([tries, connection.running, await connection.list()]).toEqual([3, [], []]);
});

test("a quiet connection stays open, and a connection that ignores pings is replaced", async () => {
  const operation = connection.begin("a", commandOf({ durationMs: 200_000 }, { timeoutMs: 1e9 }));
  await fixture.clock.elapse(100_000);
  expect(tries).toBe(1);

  answersPings = false;
  await fixture.clock.elapse(45_000);
  answersPings = true;

  expect(await after(60_000, operation.result)).toEqual({ exitCode: 0 });
  expect(tries).toBe(2);
});

test("input arrives once across reconnects, and an attached client continues after it", async () => {
  const first = connection.begin("w", { writeFile: { path: "f" } });
  await first.input.write(Buffer.from("one "));
  dropConnection();
  await after(1000, first.input.write(Buffer.alloc(600_000, "x")));
  const { input, result } = connection.begin("w", undefined);
  await after(
    0,
    input.write(Buffer.from(" two")).then(() => input.end()),
  );
  expect(await after(0, result)).toEqual({ sizeBytes: 600_008 });
  expect(Buffer.from(await fixture.files.readFile("/w/f", 1e6)).toString()).toMatch(/^one x+ two$/);
});

test.each([
  [new TransportError("no route"), "nothing yet", "no route"],
  [status(429), "nothing yet", "status 429"],
  [status(500), "nothing yet", "status 500"],
  [status(409), "nothing yet", "nothing yet"],
  [status(403), "status 403", "status 403"],
  [new Error("odd"), "odd", "odd"],
])("outcome of %s within two minutes: %s, and afterwards: %s", async (error, ...outcomes) => {
  const { result } = connection.begin("a", endless);
  await fixture.clock.elapse(600_000);
  rejection = error;
  dropConnection();
  expect([await after(119_000, result), await after(5000, result)]).toEqual(outcomes);
  expect(tries).toBeLessThan(200);
});

test("the end of the session is reported to pending and future operations", async () => {
  rejection = status(409);
  endReason = "it has expired";
  dropConnection();
  const waiting = [connection.begin("a", endless).result, connection.list()].map((promise) =>
    promise.catch((error: Error) => error.message),
  );
  for (const promise of waiting) expect(await after(1000, promise)).toContain(endReason);
  expect(await after(0, connection.begin("b", endless).result)).toContain(endReason);
  expect(await after(0, connection.list())).toContain(endReason);
});

test("cancellations and requests made while disconnected take effect after reconnecting", async () => {
  const { result } = connection.begin("a", endless);
  await fixture.clock.elapse(0);
  dropConnection();
  connection.cancel("a");
  expect(await after(1000, connection.list())).toMatchObject([{ id: "a" }]);
  expect(await after(0, result)).toContain("cancelled");
});

const sandbox = () => new ConnectedSession(connection, seededRandom(2), async () => {});
const shell = (program: SimulatedProgram) => JSON.stringify(program);

test("unawaited writes arrive in order, before the end of input", async () => {
  const { input, result } = connection.begin("w", { writeFile: { path: "f" } });
  await after(
    1000,
    Promise.all([input.write(Buffer.alloc(600_000, "a")), input.write(Buffer.from("b")), input.end(), result]),
  );
  const written = Buffer.from(await fixture.files.readFile("/w/f", 1e6));
  expect([written.length, written.indexOf("b")]).toEqual([600_001, 600_000]);
});

test("writes to a finished command do not block", async () => {
  connection.begin("first", endless);
  const waiting = sandbox().spawn(shell({ durationMs: 1 }), { input: true });
  const writes = Promise.all([waiting.write("a"), waiting.write("b"), waiting.end()]);
  waiting.cancel();
  expect(await after(1000, writes)).toEqual([undefined, undefined, undefined]);
});

test.each([
  ["a command", (input: Content) => sandbox().exec(shell({ durationMs: 10 }), { input })],
  ["a rejected upload", (input: Content) => sandbox().writeFile("../outside", input)],
])("endless input is no longer read after %s", async (_, use) => {
  let isClosed = false;
  async function* lines() {
    try {
      for (;;) yield await sleep(fixture.clock, 5).then(() => Buffer.from("y\n"));
    } finally {
      isClosed = true;
    }
  }

  await after(1000, use(lines()));
  expect(isClosed).toBe(true);
});

test.each([
  ["a command", (input: Content) => sandbox().exec(shell({ durationMs: 1e9 }), { input })],
  ["an upload", (input: Content) => sandbox().writeFile("f", input)],
])("unreadable input fails %s with the input's error", async (_, use) => {
  async function* broken() {
    yield Buffer.from("a");
    throw new Error("EIO");
  }

  expect(await after(1000, use(broken()))).toBe("EIO");
  expect([await connection.list(), await fixture.files.stat("/w/f")]).toEqual([[], undefined]);
});

test("a command gets its options, separates its output by stream, and ends on a signal or timeout", async () => {
  const printing = shell({ durationMs: 5, exitCode: 2, output: [{ data: "a" }, { stream: "stderr", data: "b" }] });
  const ended = await after(100, sandbox().exec(["run", printing], { directory: "d", env: { A: "1" } }));
  expect(ended).toEqual({ exitCode: 2, stdout: "a", stderr: "b" });
  expect(fixture.started).toMatchObject([{ args: ["run", printing], workingDir: "/w/d", env: { A: "1" } }]);
  const abortController = new AbortController();
  const long = shell({ durationMs: 1e9 });
  const { result } = sandbox().spawn(long, { id: "left", signal: abortController.signal });
  abortController.abort(new Error("enough"));
  expect(await after(100, result)).toBe("enough");
  expect(await after(100, sandbox().spawn(long, { id: "late", timeoutSeconds: 0.05 }).result)).toContain(
    "exceeded its timeout",
  );
});

test("files can be written, moved, partially read and listed across pages", async () => {
  const box = sandbox();
  await box.writeFile("a", "one ");
  await box.writeFile("a", "two", { append: true });
  await box.makeDirectory("d");
  await box.copy("a", "b");
  await box.rename("b", "d/c");
  await box.remove("a");
  expect(String(await box.readFile("d/c"))).toBe("one two");
  expect(await Array.fromAsync(box.readStream("d/c", { offset: 4, length: 2 }), String)).toEqual(["tw"]);
  await expect(box.readFile("a")).rejects.toMatchObject({ reason: "NotFound" });
  for (let n = 0; n < 1000; n++) await fixture.files.makeDirectory(`/w/${n}`);
  expect(await Array.fromAsync(box.listFiles())).toHaveLength(1001);
});

test("a signal ends a command even while disconnected, and the session releases it", async () => {
  const abortController = new AbortController();
  const output = Array.from({ length: 16 }, () => ({ data: "x".repeat(50_000) }));
  const { result } = sandbox().spawn(shell({ durationMs: 1e9, output }), { signal: abortController.signal });
  await fixture.clock.elapse(10);
  dropConnection();
  abortController.abort(new Error("enough"));
  await expect(result).rejects.toThrow("enough");
  await fixture.clock.elapse(10_000);
  expect([await connection.list(), connection.running]).toEqual([[], []]);
});

test("the session releases a file after its reader leaves", async () => {
  await fixture.files.writeFile("/w/large", Buffer.alloc(8_000_000));
  for await (const _ of sandbox().readStream("large")) break;
  await fixture.clock.elapse(1000);
  expect(await connection.list()).toEqual([]);
});

test("a command that is aborted before it could be sent never begins", async () => {
  const abortController = new AbortController();
  dropConnection();
  const { result } = sandbox().spawn(shell({ durationMs: 1 }), { signal: abortController.signal });
  abortController.abort(new Error("enough"));
  expect(await after(10_000, result)).toBe("enough");
  expect([fixture.started, connection.running]).toEqual([[], []]);
});

test("a signal shared by many commands does not retain finished commands", async () => {
  const { signal } = new AbortController();
  const box = sandbox();
  const results = [5, 1e9].map((durationMs) => box.exec(shell({ durationMs }), { signal, timeoutSeconds: 0.05 }));
  await after(1000, Promise.allSettled(results));
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("the result of a command has a signal only when one ended it", async () => {
  const resultOf = (program: SimulatedProgram) => after(100, sandbox().spawn(shell(program)).result);
  expect(await resultOf({ durationMs: 1, signal: "SIGSEGV" })).toMatchObject({ exitCode: 139, signal: "SIGSEGV" });
  expect(await resultOf({ durationMs: 1 })).toStrictEqual({ exitCode: 0 });
});

test("the error of a command that times out or loses its session has the output so far", async () => {
  const stuck = shell({ durationMs: 1e9, output: [{ data: "out" }, { stream: "stderr", data: "err" }] });
  const timedOut = sandbox()
    .exec(stuck, { id: "a", timeoutSeconds: 0.05 })
    .catch((error: unknown) => error);
  expect(await after(100, timedOut)).toMatchObject({ reason: "TimedOut", stdout: "out", stderr: "err" });
  const ended = sandbox()
    .exec(stuck, { id: "b" })
    .catch((error: unknown) => error);
  await fixture.clock.elapse(10);
  rejection = status(409);
  endReason = "it has expired";
  dropConnection();
  expect(await after(1000, ended)).toMatchObject({ name: "SessionEndedError", stdout: "out", stderr: "err" });
});

test.each([
  ["command", () => sandbox().exec("#".repeat(2_000_000))],
  ["environment", () => sandbox().exec(["true"], { env: { A: "é".repeat(600_000) } })],
  ["path", () => sandbox().readFile("a".repeat(2_000_000))],
])("an oversized %s fails only its own operation", async (_, use) => {
  await expect(use()).rejects.toMatchObject({ reason: "Invalid", message: expect.stringContaining("1048576") });
  expect(await after(10, sandbox().exec(shell({ durationMs: 1 })))).toMatchObject({ exitCode: 0 });
  expect(tries).toBe(1);
});

const verboseCommand = shell({
  durationMs: 100,
  output: Array.from({ length: 100 }, (_, n) => ({ atMs: n, data: `${n}`.padEnd(10_000) })),
});

test("a background command whose output nobody reads keeps running, and its latest output is kept", async () => {
  const command = sandbox().spawn(verboseCommand, { background: true });
  expect(await after(1000, command.result)).toEqual({ exitCode: 0 });
  const pieces = await Array.fromAsync(command.output);
  expect(pieces.map(({ afterGap }) => afterGap === true).lastIndexOf(true)).toBe(0);
  expect(Buffer.concat(pieces.map(({ data }) => data)).toString()).toMatch(/ 90 .* 99 +$/);
});

test("a background command keeps running after its reader leaves", async () => {
  const command = sandbox().spawn(verboseCommand, { background: true });
  const readFirst = async () => {
    for await (const { data } of command.output) return data.toString().trim();
    return undefined;
  };

  expect(await after(1, readFirst())).toBe("0");
  expect(await after(1000, command.result)).toEqual({ exitCode: 0 });
});

test("a slow reader of a background command loses nothing", async () => {
  const command = sandbox().spawn(verboseCommand, { background: true });
  const read = Array.fromAsync(command.output, ({ data }) => sleep(fixture.clock, 20).then(() => data));
  expect(
    await after(
      10_000,
      read.then((pieces) => Buffer.concat(pieces).byteLength),
    ),
  ).toBe(1_000_000);
});

test("the shell option runs a command string in that shell, and is rejected for an argument list", async () => {
  const script = shell({ durationMs: 1 });
  await after(10, sandbox().exec(script, { shell: "zsh" }));
  expect(fixture.started).toMatchObject([{ args: ["zsh", "-c", script] }]);
  await expect(sandbox().exec(["true"], { shell: "zsh" })).rejects.toThrow("only to a command string");
});

test("a server error after a long move does not end the connection", async () => {
  rejection = status(409);
  dropConnection();
  await fixture.clock.elapse(180_000);
  rejection = status(503);
  await fixture.clock.elapse(10_000);
  expect([connection.isConnected, connection.disconnected.aborted]).toEqual([false, false]);
  rejection = undefined;
  expect([await after(5000, connection.list()), connection.isConnected]).toEqual([[], true]);
});
