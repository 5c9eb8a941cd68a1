/** Tests behaviour that needs real processes: groups, escapes, leftovers, streams and environments. */

import { mkdtemp, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type RunningExecutor, startExecutor } from "#runtime/executor/main.ts";
import { systemProcesses } from "#runtime/executor/proc-scan.ts";
import type { ExecuteRequest, ExecutionId } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { eventsOf, exitOf, outputOf, until } from "#runtime/testing/conformance-tools.ts";

let directory = "";
let executor: RunningExecutor;
let client: RemoteExecutor;
let bootId = "";
let nextId = 0;

beforeAll(async () => {
  directory = await mkdtemp(`${tmpdir()}/processes-`);
  const env = { PATH: process.env.PATH, FROM_CONTAINER: "container", BOTH: "container", ALL: "container" };
  // Run in this process, so that the mutations of `npm run test:mutation` apply.
  executor = await startExecutor({ socketPath: `${directory}/s`, interpreter: "bash", containerEnv: env });
  client = connectExecutor(`${directory}/s`);
  bootId = (await client.health()).bootId;
});

afterAll(async () => {
  client.close();
  await executor.stop(0);
  await rm(directory, { recursive: true });
});

async function start(overrides: Partial<ExecuteRequest>): Promise<ExecutionId> {
  const id = { runUid: overrides.runUid ?? `run-${nextId++}`, attempt: 1 };
  await client.execute({ ...id, bootId, workingDir: directory, args: [], env: {}, ...overrides });
  return id;
}

/** Runs a script as a Run with inline source does. */
async function startScript(text: string, overrides: Partial<ExecuteRequest> = {}): Promise<ExecutionId> {
  const runUid = `run-${nextId++}`;
  const script = `${directory}/script-${runUid}`;
  await writeFile(script, text, { mode: 0o755 });
  return await start({ runUid, script, ...overrides });
}

async function outcome(id: ExecutionId) {
  const events = await eventsOf(client, id);
  return { ...exitOf(events), stdout: outputOf(events).toString(), stderr: outputOf(events, "stderr").toString() };
}

const processesOf = (id: ExecutionId) => systemProcesses.scan().filter((entry) => entry.marks?.runUid === id.runUid);
const isAlive = (pid: number) => systemProcesses.scan().some((entry) => entry.pid === pid);

/** Waits until the script has printed `count` numbers, one per line, and returns them. */
async function printedNumbers(id: ExecutionId, count: number): Promise<number[]> {
  const stop = new AbortController();
  let text = "";
  await client.watch(
    id,
    0,
    (event) => {
      if (event.kind === "output") text += Buffer.from(event.bytes).toString();
      if (text.split("\n").length > count) stop.abort();
    },
    stop.signal,
  );
  return text.split("\n").slice(0, count).map(Number);
}

const families: Record<string, { script: string; processes: number }> = {
  "children in the group": { script: "sleep 100 & echo $!; sleep 100 & echo $!; wait", processes: 2 },
  "children that ignore SIGTERM": {
    script: "(trap '' TERM; echo $BASHPID; sleep 100 & wait; sleep 100) & wait",
    processes: 1,
  },
  "a separate session": { script: "setsid bash -c 'echo $$; exec sleep 100' & sleep 100", processes: 1 },
  "a separate process group, as timeout creates": {
    script: "timeout 100 bash -c 'echo $PPID; echo $$; sleep 100'; sleep 1",
    processes: 2,
  },
  "an orphan in a separate session": {
    script: "(setsid bash -c 'trap \"\" TERM; echo $$; while :; do sleep 1; done' &) ; sleep 100",
    processes: 1,
  },
  "a child without our environment": { script: "env -i bash -c 'echo $$; exec sleep 100' & wait", processes: 1 },
  "an orphan in a new session without our environment": {
    script: "(env -i setsid bash -c 'echo $$; exec sleep 100' &); sleep 100",
    processes: 1,
  },
  "a daemon whose main thread has exited": {
    script: `(setsid python3 -uc '
import ctypes, os, threading, time
def wait():
    while ") Z" not in open("/proc/self/stat").read(): time.sleep(0.01)
    print(os.getpid())
    time.sleep(100)
threading.Thread(target=wait).start()
ctypes.CDLL(None).pthread_exit(None)' &); sleep 100`,
    processes: 1,
  },
  "a stopped process": { script: "bash -c 'echo $$; kill -STOP $$; sleep 100' & wait", processes: 1 },
};

test.concurrent.each(Object.entries(families))("Cancel finds and ends %s", async (_, { script, processes }) => {
  const id = await startScript(script);
  const pids = await printedNumbers(id, processes);
  expect(pids.every(isAlive)).toBe(true);
  await client.cancel(id, 200);
  expect(pids.filter(isAlive)).toEqual([]);
  expect(processesOf(id)).toEqual([]);
  expect((await outcome(id)).cause).toBe("cancelled");
});

test.concurrent("SIGTERM reaches every process once", async () => {
  const trap = (name: string) => `trap 'echo ${name}; exit 0' TERM; echo ready; while :; do sleep 0.01; done`;
  const id = await startScript(`(${trap("group")}) & setsid bash -c "${trap("session")}" & ${trap("leader")}`);
  await until(
    "all are ready",
    async () =>
      outputOf(await soFar(id))
        .toString()
        .split("ready").length === 4,
  );
  await client.cancel(id, 5000);
  const { stdout } = await outcome(id);
  const words = stdout.split("\n").filter((line) => line !== "" && line !== "ready");
  expect(words.sort()).toEqual(["group", "leader", "session"]);
});

/** Events that exist now. */
async function soFar(id: ExecutionId) {
  const last = (await client.list()).find((entry) => entry.runUid === id.runUid)?.lastSeq ?? 0;
  const events: Awaited<ReturnType<typeof eventsOf>> = [];
  if (last === 0) return events;

  const stop = new AbortController();
  await client.watch(
    id,
    0,
    (event) => {
      events.push(event);
      if (event.seq >= last) stop.abort();
    },
    stop.signal,
  );
  return events;
}

test.concurrent("reports the script's exit code, and kills and counts its leftovers", async () => {
  const id = await startScript("sleep 100 & echo $!; exit 3");
  const result = await outcome(id);
  expect(result).toMatchObject({ cause: "exited", exitCode: 3, leftoverProcesses: 1 });
  expect(result.message).toBe("1 process that the program left behind was killed");
  expect(isAlive(Number(result.stdout))).toBe(false);
});

test.concurrent("a leftover that closed its output is killed before the end too", async () => {
  const id = await startScript("sleep 100 > /dev/null 2>&1 & echo $!");
  const result = await outcome(id);
  expect(result).toMatchObject({ exitCode: 0, leftoverProcesses: 1 });
  expect(isAlive(Number(result.stdout))).toBe(false);
});

test.concurrent("a leftover in a separate session that holds the output does not delay the end", async () => {
  const id = await startScript("setsid sleep 100 & echo $!");
  const result = await outcome(id);
  expect(result).toMatchObject({ exitCode: 0, leftoverProcesses: 1 });
  expect(isAlive(Number(result.stdout))).toBe(false);
});

test.concurrent("a daemon in a separate session without output is found after the end", async () => {
  const id = await startScript(
    "setsid bash -c 'echo $$ > $OUT; exec sleep 100' > /dev/null 2>&1 &\nuntil [ -s $OUT ]; do :; done",
    {
      env: { OUT: `${directory}/daemon` },
    },
  );
  expect(await outcome(id)).toMatchObject({ exitCode: 0 });
  const daemon = Number(await readFile(`${directory}/daemon`, "utf8"));
  await client.forget(id);
  await until("the daemon has exited", async () => !isAlive(daemon));
});

test.concurrent("keeps the output that a filter writes after the script exits", async () => {
  const id = await startScript(
    "exec > >(while kill -0 $$ 2>/dev/null; do sleep 0.01; done; sed s/^/filtered:/)\nprintf 'one\\ntwo\\n'",
  );
  expect(await outcome(id)).toMatchObject({ stdout: "filtered:one\nfiltered:two\n", leftoverProcesses: 0 });
});

test.concurrent("the process leads a group and a session, reads nothing and starts in its directory", async () => {
  const id = await startScript(
    'read -r line; echo "got $? [$line]"; pwd; ps -o pid=,pgid=,sid= -p $$ || cat /proc/$$/stat',
  );
  const { stdout } = await outcome(id);
  const [read, cwd, numbers = ""] = stdout.split("\n");
  expect([read, cwd]).toEqual(["got 1 []", directory]);
  expect(new Set(numbers.trim().split(/\s+/)).size).toBe(1);
});

test.concurrent("arguments arrive unchanged", async () => {
  const args = ["", "two words", "*", "$HOME", 'quo"te', "new\nline", "ünï ☃", "-n"];
  const id = await startScript('printf "[%s]" "$@"', { args });
  expect((await outcome(id)).stdout).toBe(args.map((arg) => `[${arg}]`).join(""));
});

test.concurrent("user variables override the container's, the platform's override both, and marks cannot be forged", async () => {
  const id = await startScript("env -0", {
    env: { BOTH: "user", ALL: "user", ODD: "a=b\n", KRUNTIME_RUN_UID: "forged", KRUNTIME_ATTEMPT: "7" },
    platformEnv: { ALL: "platform", KRUNTIME_ATTEMPT: "8" },
  });
  const { stdout } = await outcome(id);
  const env = Object.fromEntries(
    stdout.split("\0").map((item) => [item.slice(0, item.indexOf("=")), item.slice(item.indexOf("=") + 1)]),
  );
  expect(env).toMatchObject({
    FROM_CONTAINER: "container",
    BOTH: "user",
    ALL: "platform",
    ODD: "a=b\n",
    KRUNTIME_RUN_UID: id.runUid,
    KRUNTIME_ATTEMPT: "1",
    KRUNTIME_EXECUTOR: `${directory}/s`,
  });
});

test.concurrent("the output streams can be opened by name, as scripts do", async () => {
  const id = await startScript("echo oops > /dev/stderr; echo fine | tee /dev/stdout");
  expect(await outcome(id)).toMatchObject({ exitCode: 0, stdout: "fine\nfine\n", stderr: "oops\n" });
});

test.concurrent("binary output arrives unchanged", async () => {
  const id = await startScript("printf '\\xff\\x00\\xc3\\x28\\n'; printf '\\xe2\\x82' >&2; printf '\\xac' >&2");
  const events = await eventsOf(client, id);
  expect(outputOf(events).toString("hex")).toBe("ff00c3280a");
  expect(outputOf(events, "stderr").toString()).toBe("€");
});

test.concurrent("a script of 256 KiB runs to its end", async () => {
  const filler = `# ${"x".repeat(1021)}\n`.repeat(255);
  const id = await startScript(`${filler}echo the end\n`);
  expect((await outcome(id)).stdout).toBe("the end\n");
});

test.concurrent("a shebang is honoured", async () => {
  const id = await startScript('#!/usr/bin/env -S sh -c \'echo through "$0" "$1"\'\n', { args: ["x"] });
  expect((await outcome(id)).stdout).toMatch(/^through .*script-run-\d+ x\n$/);
});

test.concurrent("a script that is still open for writing is started once it is closed", async () => {
  // A child that another process was starting can briefly hold a copy of the writer's descriptor.
  const script = `${directory}/busy`;
  await writeFile(script, "#!/bin/sh\necho started\n", { mode: 0o755 });
  const writer = await open(script, "r+");
  const starting = start({ runUid: "busy", script });
  await until("the executor knows of it", async () => (await client.list()).some((entry) => entry.runUid === "busy"));
  await writer.close();
  expect((await outcome(await starting)).stdout).toBe("started\n");
});

test.concurrent("a command without a script is any program", async () => {
  expect(await outcome(await start({ args: ["sh", "-c", "echo $0 $1; exit 4", "a", "b"] }))).toMatchObject({
    exitCode: 4,
    stdout: "a b\n",
  });
});

const failures: Record<string, { overrides: Partial<ExecuteRequest>; exitCode: number; expectedMessage: string }> = {
  "a program that does not exist": {
    overrides: { args: ["no-such-program"] },
    exitCode: 127,
    expectedMessage: "no-such-program was not found",
  },
  "a directory": { overrides: { args: ["/"] }, exitCode: 126, expectedMessage: "not executable" },
  "a deleted working directory": {
    overrides: { args: ["true"], workingDir: "/none" },
    exitCode: 127,
    expectedMessage: "/none does not exist",
  },
  "an argument exceed the kernel's size limit": {
    overrides: { args: ["true", "x".repeat(200_000)] },
    exitCode: 126,
    expectedMessage: "exceed the kernel's size limit",
  },
};

test.concurrent.each(Object.entries(failures))(
  "%s ends the execution with a code and a message",
  async (_, { overrides, exitCode, expectedMessage }) => {
    const result = await outcome(await start(overrides));
    expect(result).toMatchObject({ cause: "start-failed", exitCode });
    expect(result.message).toContain(expectedMessage);
  },
);

test.concurrent("an unread program pauses at the output limit, and resumes when it is read", async () => {
  const id = await startScript("for ((i = 1; i <= 256; i++)); do printf '%016384d' $i; echo $i > $OUT; done", {
    env: { OUT: `${directory}/progress` },
  });
  await until("it stands still", () => isStalled(id));
  // 256 KiB retained, plus the contents of the pipe, one read and one write. That is far less than the 4 MiB that it
  // wants to write.
  expect(Number(await readFile(`${directory}/progress`, "utf8"))).toBeLessThan(40);
  const { stdout, exitCode } = await outcome(id);
  expect([stdout.length, exitCode]).toEqual([4 * 1024 * 1024, 0]);
});

/** Whether its first process sleeps in the middle of a write to a full pipe. */
async function isStalled(id: ExecutionId): Promise<boolean> {
  const [leader] = processesOf(id);
  if (leader === undefined) return false;
  return (await readFile(`/proc/${leader.pid}/wchan`, "latin1")).includes("pipe");
}

test("large output gets through while a background Node has made the pipe non-blocking", async () => {
  const server = `${process.execPath} -e 'console.log(1); setInterval(() => {}, 1000)'`;
  const script = `${server} & until [ -e go ]; do sleep 0.01; done; head -c 3000000 /dev/zero | cat; code=$?; kill $!; exit $code`;
  const id = await startScript(script);
  await printedNumbers(id, 1);
  await writeFile(`${directory}/go`, "");
  const { exitCode, stdout, stderr } = await outcome(id);
  expect([exitCode, stderr, stdout.replace("1\n", "").length]).toEqual([0, "", 3_000_000]);
});

test("the pipe blocks again even if the process that made it non-blocking prints nothing", async () => {
  const silent = `${process.execPath} -e 'process.stdout.isTTY; process.kill(process.pid, "SIGKILL")' || true`;
  const id = await startScript(
    `exec 2>&-; ${silent}; while grep -q '^flags.*4001$' /proc/$$/fdinfo/1; do sleep 0.01; done`,
  );
  expect(await outcome(id)).toMatchObject({ exitCode: 0 });
});

test.each([
  ["in its group", "sleep 100 & echo $!"],
  ["that hid", "setsid sh -c 'echo $$; exec sleep 100 >&- 2>&-' &"],
])("a process %s lives until its owner is cancelled", async (owner, script) => {
  const pid = Number((await outcome(await startScript(script, { backgroundOwner: owner }))).stdout);
  // Once this process has exited, a sweep has skipped the other one.
  const other = Number((await outcome(await startScript("setsid sh -c 'echo $$; exec sleep 100 >&- 2>&-' &"))).stdout);
  await expect.poll(() => isAlive(other)).toBe(false);
  expect([isAlive(pid), (await client.health()).backgroundOwners]).toEqual([true, [owner]]);
  await client.cancel({ runUid: owner, attempt: 1 }, 1000);
  await expect.poll(() => isAlive(pid)).toBe(false);
});

test("an attempt's background processes are stopped when the next attempt begins", async () => {
  const id = await startScript("sleep 100 & echo $!; exit 1", { backgroundOwner: "job" });
  const pid = Number((await outcome(id)).stdout);
  await start({ ...id, attempt: 2, args: ["true"] });
  await expect.poll(() => isAlive(pid)).toBe(false);
});

test("a terminal receives repeated input only once, and can be resized", async () => {
  const id = { runUid: "session", attempt: 1, operation: "t" };
  await start({
    ...id,
    args: ["sh", "-c", "read -r line; echo [$line] $(stty size)"],
    terminal: { columns: 80, rows: 24 },
  });
  const type = (offset: number, text: string) =>
    client.input({ ...id, offset, data: Buffer.from(text), terminal: { columns: 100, rows: 30 } });
  expect([await type(0, "ab"), await type(5, "late"), await type(1, "bc\n")]).toEqual([2, 2, 4]);
  expect((await outcome(id)).stdout).toContain("[abc] 30 100");
});

test("starting and stopping another executor does not kill this executor's programs", async () => {
  const id = await startScript("echo $$; exec sleep 100");
  const pids = await printedNumbers(id, 1);
  await (await startExecutor({ socketPath: `${directory}/other`, interpreter: "bash" })).stop(0);
  expect(pids.map(isAlive)).toEqual([true]);
  await client.cancel(id, 0);
});
