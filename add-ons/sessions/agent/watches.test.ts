import { expect, test } from "vitest";
import type { SessionOperation } from "#api/sessions/api.ts";
import type { FileEvent } from "#api/sessions/files.ts";
import { SessionFixture } from "../testing/session-fixture.ts";
import { maxTreeEntries } from "./file-tree.ts";

const bytes = (text: string) => Buffer.from(text);

async function watching(
  request: Partial<SessionOperation["watch"]>,
  prepare?: (fixture: SessionFixture) => Promise<void>,
) {
  const fixture = new SessionFixture();
  await fixture.files.makeDirectory("/w/d/sub");
  await prepare?.(fixture);
  const session = await fixture.open();
  const client = fixture.connect(session);
  await client.send("w", { watch: { path: "d", ...request } });
  let readCount = 0;
  /** Returns the events that were reported since the last call. */
  async function events(): Promise<string[]> {
    await fixture.clock.elapse(300);
    const chunks = client.of("w").filter(({ type }) => type === "output");
    const allEvents = chunks.flatMap(({ text }): FileEvent[] => JSON.parse(text));
    const newEvents = allEvents.slice(readCount);
    readCount = allEvents.length;
    return newEvents.map(({ type, path }) => `${type} ${path}`);
  }

  return { fixture, files: fixture.files, session, client, events, initial: await events() };
}

test("a watch reports that it is ready, and then only the changes directly in its directory", async () => {
  const { files, client, events } = await watching({});
  expect(client.of("w").at(-1)).toMatchObject({ type: "output", seq: 1, text: "[]" });
  await files.writeFile("/w/d/a", bytes("1"));
  await files.writeFile("/w/d/sub/b", bytes("1"));
  expect(await events()).toEqual(["Created a"]);
  await files.setMode("/w/d/a", 0o600);
  expect(await events()).toEqual(["Modified a"]);
  await files.rename("/w/d/a", "/w/d/c");
  expect(await events()).toEqual(["Removed a", "Created c"]);
});

test("a recursive watch reports whole trees, and neither follows links nor enters excluded directories", async () => {
  const { files, events } = await watching({ recursive: true, exclude: ["cache"] });
  await files.makeDirectory("/w/d/new/cache/x");
  await files.writeFile("/w/d/new/a", bytes("1"));
  await files.createLink("/w/d/up", "..");
  expect(await events()).toEqual(["Created new", "Created new/a", "Created up"]);
  await files.remove("/w/d/new");
  await files.writeFile("/w/d/new", bytes("1"));
  expect(await events()).toEqual(["Removed new/a", "Removed new", "Created new"]);
});

test("a file that is being uploaded appears only when it is complete", async () => {
  const { client, events } = await watching({});
  await client.send("u", { writeFile: { path: "d/a" } });
  await client.sendMessage({ type: "input", id: "u", offset: 0 }, "1");
  expect(await events()).toEqual([]);
  await client.sendMessage({ type: "input", id: "u", offset: 1, end: true });
  expect(await events()).toEqual(["Created a"]);
});

test("a directory with too many entries is reported as dropped, and the rest is still watched", async () => {
  const { files, events, initial } = await watching({ recursive: true }, async (fixture) => {
    for (let n = 0; n < maxTreeEntries; n++) fixture.files.addEntry(`/w/d/sub/${n}`, "Other");
  });
  expect(initial).toEqual(["Dropped sub"]);
  await files.writeFile("/w/d/a", bytes("1"));
  expect(await events()).toEqual(["Created a"]);
  await files.remove("/w/d/sub");
  await files.makeDirectory("/w/d/sub");
  expect(await events()).toEqual(["Dropped sub"]);
  await files.writeFile("/w/d/sub/b", bytes("1"));
  expect(await events()).toEqual(["Created sub/b"]);
});

test("a burst of changes arrives whole in several chunks", async () => {
  const { files, client, events } = await watching({});
  for (let n = 0; n < 1000; n++) files.addEntry(`/w/d/${String(n).padStart(100, "0")}`, "Other");
  expect(await events()).toHaveLength(1000);
  expect(Math.max(...client.of("w").map(({ text }) => text.length))).toBeLessThanOrEqual(64 * 1024);
});

test("removing the watched directory removes its entries and ends the watch", async () => {
  const { files, client, events } = await watching({});
  await files.remove("/w/d");
  expect(await events()).toEqual(["Removed sub"]);
  expect(client.of("w").at(-1)).toMatchObject({ type: "failed", reason: "NotFound" });
});

test("a session has at most 8 watches, and a cancelled watch frees its slot", async () => {
  const { fixture, client } = await watching({});
  for (let n = 2; n <= 9; n++) await client.send(`w${n}`, { watch: { path: "d" } });
  expect(client.of("w9").at(-1)).toMatchObject({ reason: "Invalid", message: expect.stringContaining("8 watches") });
  await client.sendMessage({ type: "cancel", id: "w" });
  await client.send("again", { watch: { path: "d" } });
  await fixture.clock.elapse(100);
  expect(client.of("again").at(-1)).toMatchObject({ type: "output", text: "[]" });
});

test("a watch does not delay a drain, and ends only when its client has been away for a while", async () => {
  const { fixture, session, client } = await watching({});
  await fixture.clock.elapse(31_000);
  expect(client.of("w").at(-1)).toMatchObject({ type: "output" });
  session.stopAccepting();
  expect(session.busy).toBe(0);
  await client.leave();
  await fixture.clock.elapse(31_000);
  const last = await fixture.connect(session).sendMessage({ type: "attach", id: "w", after: 1 });
  expect(last).toMatchObject({ type: "failed", reason: "Cancelled" });
});

test("a watcher reports each change once to any client, regardless of the time between reads", async () => {
  const fixture = new SessionFixture();
  await fixture.files.makeDirectory("/w/d");
  const session = await fixture.open();
  const request = async (id: string, operation: SessionOperation) => {
    const client = fixture.connect(session);
    await client.send(id, operation);
    await fixture.clock.elapse(60_000);
    await client.leave();
    return client.of(id).slice(1);
  };

  await request("w", { createWatcher: { path: "d" } });
  await fixture.files.makeDirectory("/w/d/new");
  const read = { readWatcher: { id: "w" } };
  const created = JSON.stringify([{ type: "Created", path: "new", kind: "Directory" }]);
  expect(await request("first", read)).toMatchObject([{ text: created }, { type: "completed" }]);
  expect(await request("second", read)).toMatchObject([{ type: "completed" }]);
  await request("remove", { removeWatcher: { id: "w" } });
  expect(await request("third", read)).toMatchObject([{ reason: "NotFound" }]);
});
