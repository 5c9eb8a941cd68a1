/** The real processes of sessions and functions under Landlock, as on a shared Pod. A local cluster never denies /tmp. */
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { FunctionService } from "#add-ons/functions/agent/function.ts";
import { Session } from "#add-ons/sessions/agent/session.ts";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { readBytes, writeText } from "#cli/mcp/files.ts";
import { runCode } from "#cli/mcp/run-code.ts";
import { runCommand } from "#cli/mcp/run-command.ts";
import { openSystemFiles } from "#files/system-files.ts";
import type { MessageSocket } from "#kube/transport.ts";
import { listenForWorkers } from "#runtime/agent/workers/worker-port.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { RunLog } from "#runtime/logs/run-log.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";
import { ConnectedSession } from "#sdk/sessions/connected.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";

const hint = "Write to $TMPDIR instead";
const { signal } = new AbortController();

describe.runIf(landlockAbi >= landlockAbis.files)("on a shared Pod", () => {
  const cleanup = new AsyncDisposableStack();
  let root: string;
  let executor: RemoteExecutor;
  /** A file in /tmp that belongs to someone else. */
  let report: string;

  beforeAll(async () => {
    root = cleanup.use(mkdtempDisposableSync("/var/tmp/denied-tmp-")).path;
    report = `${cleanup.use(mkdtempDisposableSync("/tmp/denied-tmp-")).path}/report.txt`;
    writeFileSync(report, "other");
    for (const name of ["workspace", "socket"]) mkdirSync(`${root}/${name}`);
    const confinement = { mode: "Required", workspaceRoot: `${root}/workspace` } as const;
    const server = await startTestExecutor(`${root}/socket/s`, { confinement });
    cleanup.defer(async () => void (await server.end("SIGTERM")));
    executor = cleanup.adopt(connectExecutor(server.socketPath), (client) => client.close());
  });
  afterAll(() => cleanup.disposeAsync());

  async function createRun() {
    const runUid = randomUUID();
    const workingDir = `${root}/workspace/${runUid}`;
    const TMPDIR = `${workingDir}-tmp`;
    const allowedPaths = [workingDir, TMPDIR];
    for (const path of allowedPaths) mkdirSync(path);
    const { bootId } = await executor.health();
    const settings = { args: [], env: { LC_ALL: "C" }, platformEnv: { TMPDIR }, allowedPaths, deniesTmp: true };
    const base = { runUid, attempt: 1, bootId, workingDir, ...settings };
    return { clock, logger, executor, base, files: await openSystemFiles(root), mask: String, changed() {} };
  }

  async function openSession() {
    const limits = { parallelism: 1, queueSize: 1, timeoutMs: 100_000, terminalTimeoutMs: undefined };
    const snapshot = () => Promise.reject(new Error("there is no artifact store"));
    const session = new Session({ ...(await createRun()), ...limits, snapshot });
    await session.open();
    const [up, down] = [new PassThrough({ objectMode: true }), new PassThrough({ objectMode: true })];
    const socket = (input: PassThrough, output: PassThrough): MessageSocket => ({
      protocol: "",
      messages: () => input,
      send: async (data) => void (output.writable && output.write(Buffer.from(data))),
      close: () => void [up.end(), down.end()],
    });
    void session.connect(socket(up, down));
    const deps = { clock, random, open: async () => socket(down, up), getEndReason: async () => undefined };
    const client = new ConnectedSession(new SessionConnection(deps), random, async () => session.close("closed"));
    onTestFinished(() => client.close());
    return client;
  }

  test.each([
    ["a command", {}],
    ["a background command", { background: true }],
    ["a terminal", { terminal: { columns: 200, rows: 30 } }],
  ])("%s of a session can use $TMPDIR, and gets a hint instead of a file in /tmp", async (_, options) => {
    const session = await openSession();
    const run = async (script: string) => {
      const command = session.spawn(script, options);
      await Array.fromAsync(command.output);
      return command.result;
    };

    expect(await run('touch "$(mktemp)" && [[ $JAVA_TOOL_OPTIONS = *"$TMPDIR"* ]]')).toEqual({ exitCode: 0 });
    expect(await run(`cat ${report}`)).toEqual({ exitCode: 1, message: expect.stringContaining(hint) });
    expect(await run(`echo mine > ${report}; true`)).toEqual({ exitCode: 0, message: expect.stringContaining(hint) });
    expect(readFileSync(report, "utf8")).toBe("other");
  });

  test.each([
    ["python", "import tempfile; tempfile.mkstemp()", "open"],
    ["javascript", "require('fs').writeFileSync(require('os').tmpdir() + '/a', '')", "require('fs').readFileSync"],
  ] as const)("the %s interpreter can use $TMPDIR, and gets a hint for /tmp", async (language, allowed, open) => {
    const session = await openSession();
    expect(await runCode(session, { language, code: allowed }, signal)).toMatchObject({ isError: false });
    expect(await runCode(session, { language, code: `${open}("${report}")` }, signal)).toMatchObject({
      isError: true,
      content: [{ text: expect.stringContaining(hint) }],
    });
  });

  test("the MCP tools pass the hint to the model", async () => {
    const session = await openSession();
    expect((await runCommand(session, { command: `cat ${report}` }, signal)).text).toContain(hint);
    await expect(readBytes(session, report, 0, 10)).rejects.toThrow(hint);
    await expect(writeText(session, report, "mine", false)).rejects.toThrow(hint);
  });

  async function functionOf(file: string, source: string) {
    const run = await createRun();
    const { runUid, attempt, workingDir: directory } = run.base;
    writeFileSync(`${directory}/${file}`, source);
    const port = listenForWorkers(`${root}/socket/${runUid}`, 10_000, clock);
    const sink = new MemorySink();
    const service = new FunctionService({
      ...{ ...run, random, port, directory, programs: directory, inputs: directory },
      log: new RunLog({ runUid, attempt, sink, clock, limits: defaultLogLimits, secrets: [] }),
      handler: "app.handle",
      maxAnswerBytes: 10_000,
      settings: { parallelism: 1, queueSize: 1, callMs: 60_000 },
    });
    onTestFinished(async () => {
      service.close("the test is over");
      await expect.poll(() => service.busy).toBe(0);
      (await port).close();
    });
    const call = (path: string) => service.call({ id: "c", body: Buffer.from(path), contentType: "text/plain" });
    const hints = () => sink.records.filter(({ message }) => message.includes(hint));
    return { service, call, hints, ownFile: `${run.base.platformEnv.TMPDIR}/report.txt` };
  }

  test.each([
    ["app.py", "def handle(path): open(path, 'w').close()"],
    ["app.mjs", "import fs from 'node:fs'; export const handle = (path) => fs.writeFileSync(path, '')"],
  ])("a call of %s can use $TMPDIR, and fails with a hint for /tmp", async (file, source) => {
    const { service, call, ownFile } = await functionOf(file, source);
    await service.open();
    await call(ownFile);
    await expect(call(report)).rejects.toMatchObject({
      reason: "HandlerFailed",
      message: expect.stringContaining(hint),
      trace: expect.stringContaining(file),
    });
  });

  test("a function that uses /tmp while it loads fails with a hint", async () => {
    const { service } = await functionOf("app.py", `open("${report}")`);
    await expect(service.open()).rejects.toThrow(hint);
  });

  test("a shell function gets one hint in its log", async () => {
    const { service, call, hints, ownFile } = await functionOf("app.sh", 'handle() { echo mine > "$(cat)"; }');
    await service.open();
    await call(ownFile);
    for (const path of [report, report]) await expect(call(path)).rejects.toThrow("check its log");
    service.stopAccepting();
    await expect.poll(() => service.busy).toBe(0);
    expect(hints()).toHaveLength(1);
  });
});
