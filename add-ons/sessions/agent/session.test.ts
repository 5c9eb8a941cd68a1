import { beforeEach, expect, test } from "vitest";
import { sessionCloseCodes } from "#api/sessions/api.ts";
import { commandOf, SessionFixture } from "../testing/session-fixture.ts";
import type { Session } from "./session.ts";

let fixture: SessionFixture;
let session: Session;
let client: ReturnType<SessionFixture["connect"]>;
beforeEach(async () => {
  fixture = new SessionFixture();
  session = await fixture.open();
  client = fixture.connect(session);
});

const endless = { durationMs: 1e9 };
const terminal = { columns: 80, rows: 24 };
const printing = commandOf({
  durationMs: 10,
  exitCode: 3,
  output: [{ data: "a" }, { atMs: 5, stream: "stderr", data: "b" }],
});

test("a command streams its events, resumes on another connection, and never runs twice", async () => {
  await client.send("a", printing);
  await client.leave();
  expect([session.connected, session.busy]).toEqual([0, 1]);
  await fixture.clock.elapse(10);
  const next = fixture.connect(session);
  await next.sendMessage({ type: "send", id: "a", operation: printing, after: 2 });
  expect([session.connected, session.busy]).toEqual([1, 0]);
  expect([...client.of("a"), ...next.of("a")]).toMatchObject([
    { type: "accepted" },
    { type: "started", seq: 1 },
    { stream: "stdout", text: "a" },
    { type: "accepted" },
    { stream: "stderr", text: "b" },
    { type: "completed", seq: 4, result: { exitCode: 3 } },
  ]);
  expect(await next.send("a", commandOf(endless))).toMatchObject({ reason: "Conflict" });
  await next.sendMessage({ type: "acknowledge", id: "a", seq: 4 });
  expect(await fixture.executor.list()).toEqual([]);
  expect(await next.sendMessage({ type: "attach", id: "a" })).toMatchObject({ reason: "NotFound" });
  expect(await next.send("a", printing)).toMatchObject({ reason: "AlreadyDone" });
  expect(await next.send("b", commandOf(endless))).toMatchObject({ type: "started" });
});

test("commands queue up to the limit, while terminals and file operations do not queue", async () => {
  for (const id of ["a", "b"]) await client.send(id, commandOf(endless));
  expect(await client.send("c", commandOf(endless))).toMatchObject({ reason: "QueueFull" });
  await client.send("t", commandOf(endless, { terminal }));
  await client.send("f", { makeDirectory: { path: "d" } });
  expect(await client.sendMessage({ type: "list" })).toMatchObject({
    operations: [
      { id: "a", state: "Running", terminal: false, text: JSON.stringify(endless) },
      { id: "b", state: "Waiting" },
      { id: "t", state: "Running", terminal: true },
      { id: "f", state: "Done", text: "makeDirectory" },
    ],
  });
  expect(await client.sendMessage({ type: "cancel", id: "b" })).toMatchObject({ id: "b", reason: "Cancelled" });
  await client.send("d", commandOf(endless));
  expect(await client.sendMessage({ type: "cancel", id: "t" })).toMatchObject({ id: "t", reason: "Cancelled" });
  expect(client.of("d")).toHaveLength(1);
  await client.sendMessage({ type: "cancel", id: "a" });
  expect(client.of("d").at(-1)).toMatchObject({ type: "started" });
});

test("a command's directory and variables override the Run's, and its input waits while it is queued", async () => {
  await client.send("a", commandOf({ durationMs: 100 }, { directory: "." }));
  await client.send("b", commandOf(endless, { directory: "d", env: { OF: "own" }, input: true }));
  await client.sendMessage({ type: "input", id: "b", offset: 0 }, "abc");
  await fixture.clock.elapse(200);
  await client.send("t", commandOf(endless, { terminal }));
  expect(client.of("b").at(-1)).toMatchObject({ type: "taken", offset: 3 });
  expect(fixture.started).toMatchObject([
    { workingDir: "/w", env: { OF: "run" } },
    { workingDir: "/w/d", env: { OF: "own" }, input: true },
    { workingDir: "/w", env: { TERM: "xterm-256color" }, terminal },
  ]);
});

test.each([
  [commandOf(endless), { reason: "TimedOut" }],
  [commandOf(endless, { timeoutMs: 70_000 }), { type: "started" }],
  [commandOf(endless, { terminal }), { type: "started" }],
  [commandOf(endless, { env: { "=": "" } }), { reason: "Invalid" }],
  [{ command: {} }, { reason: "Invalid" }],
  [
    commandOf({ durationMs: 1, signal: "SIGKILL", outOfMemory: true }),
    { result: { exitCode: 137, signal: "SIGKILL", message: "out of memory (OOMKilled)" } },
  ],
])("after a minute %j is %j", async (operation, last) => {
  await client.send("a", operation);
  await fixture.clock.elapse(60_001);
  expect(client.of("a").at(-1)).toMatchObject(last);
});

test("a command is lost when its executor has been unavailable for a minute", async () => {
  await client.send("a", commandOf(endless, { terminal }));
  fixture.executor.crash();
  await fixture.clock.elapse(59_000);
  expect(session.busy).toBe(1);
  await fixture.clock.elapse(2000);
  expect(client.of("a").at(-1)).toMatchObject({ seq: 2, reason: "Lost" });
});

test("the next agent resumes running commands, and a terminal still blocks no command", async () => {
  await client.send("t", commandOf(endless, { terminal }));
  await client.send("a.1", printing);
  session.close("the agent ends");
  const next = fixture.connect(await fixture.open());
  await next.send("a.1", printing);
  await next.send("b", commandOf(endless));
  await fixture.clock.elapse(10);
  expect(await next.sendMessage({ type: "list" })).toMatchObject({
    operations: [
      { id: "t", state: "Running", terminal: true },
      { id: "a.1", state: "Done" },
      { id: "b", state: "Running" },
    ],
  });
  expect(fixture.started).toHaveLength(3);
});

test("an ending session accepts nothing new, and then disconnects its clients", async () => {
  session.stopAccepting();
  expect(await client.send("a", printing)).toMatchObject({ reason: "Finalizing" });
  expect(session.rejection()).toBeUndefined();
  session.close("over");
  expect([client.closes, session.rejection()?.code]).toEqual([[4000], 409]);
});

test.each(["{", "{}"])("a client that sends %s is disconnected", async (text) => {
  await client.sendMessage(text);
  expect([client.closes, session.connected]).toEqual([[4001], 0]);
});

test("a client that sends a deeply nested operation is disconnected", async () => {
  await client.sendMessage(`{"type":"send","id":"a","operation":{"stat":${"[".repeat(8000)}${"]".repeat(8000)}}}`);
  expect([client.closes, session.connected]).toEqual([[4001], 0]);
});

test("a client is limited to 64 unacknowledged results and 256 running operations", async () => {
  for (let n = 0; n < 66; n++) await client.send(`done-${n}`, { makeDirectory: { path: "d" } });
  expect(await client.sendMessage({ type: "attach", id: "done-0" })).toMatchObject({ reason: "NotFound" });
  expect(await client.sendMessage({ type: "attach", id: "done-1" })).toMatchObject({ type: "completed" });
  for (let n = 0; n < 257; n++) await client.send(`open-${n}`, { writeFile: { path: "f" } });
  expect([session.busy, client.of("open-256")]).toMatchObject([256, [{ reason: "QueueFull" }]]);
});

test("a session finds none of the commands of other Runs or attempts on its Pod", async () => {
  await client.send("own", commandOf(endless));
  for (const other of [{ runUid: "other" }, { attempt: 2 }])
    await fixture.executor.execute({
      ...(fixture.started[0] ?? expect.unreachable()),
      ...other,
      operation: "foreign.x",
    });
  expect(await fixture.connect(await fixture.open()).sendMessage({ type: "list" })).toMatchObject({
    operations: [{ id: "own" }],
  });
});

test.each([{ runUid: "other" }, { attempt: 2 }])("a session does not take over the commands of %j", async (other) => {
  await client.send("a", commandOf(endless));
  const firstExecution = fixture.started[0] ?? expect.unreachable();
  await fixture.executor.execute({ ...firstExecution, ...other, operation: `foreign-${firstExecution.operation}` });
  expect(await fixture.connect(await fixture.open()).sendMessage({ type: "list" })).toMatchObject({
    operations: [{ id: "a" }],
  });
});

const background = { background: true };

test("a background command bypasses the queue, and only has a timeout if one is set", async () => {
  await client.send("server", commandOf(endless, background));
  for (const id of ["running", "queued"]) await client.send(id, commandOf(endless, { timeoutMs: 1e8 }));
  await client.send("limited", commandOf(endless, { ...background, timeoutMs: 1000 }));
  await fixture.clock.elapse(1e6);
  expect(["server", "running", "queued", "limited"].map((id) => client.of(id).at(-1))).toMatchObject([
    { type: "started" },
    { type: "started" },
    { type: "accepted" },
    { reason: "TimedOut" },
  ]);
});

test("a background command prevents idling only while a client is connected, and never delays a drain", async () => {
  await client.send("server", commandOf(endless, background));
  expect(session.busy).toBe(1);
  await client.leave();
  expect(session.busy).toBe(0);
  fixture.connect(session);
  session.stopAccepting();
  expect(session.busy).toBe(0);
});

test("a background command is not paused while no client is attached, also after a restart of the agent", async () => {
  const output = Array.from({ length: 100 }, (_, n) => ({ atMs: n + 1, data: `${n}`.padEnd(10_000) }));
  await client.send("server", commandOf({ durationMs: 1e9, output }, background));
  session.close("the agent ends");
  const next = fixture.connect(await fixture.open());
  await fixture.clock.elapse(1000);
  expect(await next.send("a", commandOf(endless))).toMatchObject({ type: "started" });
  await next.sendMessage({ type: "attach", id: "server" });
  const kept = next.of("server").map(({ text }) => text);
  expect(kept.join("")).toMatch(/ 90 .* 99 +$/);
  expect(kept.join("").length).toBeLessThan(200_000);
});

test("an explicit timeout includes the time in the queue, and the default timeout does not", async () => {
  await client.send("first", commandOf({ durationMs: 50_000 }));
  await client.send("never", commandOf(endless, { timeoutMs: 2000 }));
  await fixture.clock.elapse(2000);
  expect(client.of("never").at(-1)).toMatchObject({ reason: "TimedOut", message: expect.stringContaining("queued") });
  await client.send("late", commandOf(endless, { timeoutMs: 49_000 }));
  await fixture.clock.elapse(48_000);
  await client.send("default", commandOf({ durationMs: 59_500 }));
  await fixture.clock.elapse(1000);
  expect(client.of("late").slice(1)).toMatchObject([{ type: "started" }, { reason: "TimedOut" }]);
  await fixture.clock.elapse(59_500);
  expect(client.of("default").at(-1)).toMatchObject({ type: "completed" });
  expect(fixture.started).toHaveLength(3);
});

test("a queued command does not start after its session has closed", async () => {
  await client.send("first", commandOf({ durationMs: 10 }));
  await client.send("queued", commandOf(endless));
  session.close("over");
  await fixture.clock.elapse(100);
  expect(fixture.started).toHaveLength(1);
});

test.each<[string, (moving: Session) => void]>([
  ["has left its Pod", (moving) => moving.close("over")],
  ["stays after a failed save", (moving) => moving.unsuspend()],
])("a move lets a short command finish, and defers a new one until the session %s", async (_, end) => {
  await client.send("short", commandOf({ durationMs: 1000 }));
  const suspended = session.suspendForMove();
  await client.send("new", printing);
  await fixture.clock.elapse(10_000);
  await suspended;
  expect([client.of("short").at(-1)?.type, client.of("new"), session.owesResults]).toEqual(["completed", [], true]);
  end(session);
  expect(client.closes).toEqual([sessionCloseCodes.goingAway]);
});

test("a command that started on the previous Pod does not run again", async () => {
  const next = fixture.connect(fixture.create(() => {}, []));
  const resent = { type: "send", id: "a", operation: printing, after: 1 } as const;
  expect(await next.sendMessage(resent)).toMatchObject({ reason: "Lost" });
  expect(fixture.started).toEqual([]);
});

test("after a move, a resent command runs only if the previous Pod did not accept it", async () => {
  await client.send("accepted", printing);
  const suspended = session.suspendForMove();
  await client.send("deferred", printing);
  await fixture.clock.elapse(10_000);
  await suspended;
  const nextPod = new SessionFixture();
  const moved = nextPod.create(() => {}, session.unacknowledgedCommands);
  await moved.open();
  const next = nextPod.connect(moved);
  expect(await next.send("accepted", printing)).toMatchObject({ reason: "Lost" });
  await next.send("deferred", printing);
  expect(nextPod.started).toHaveLength(1);
  expect(moved.unacknowledgedCommands).toEqual(["accepted", "deferred"]);
});
