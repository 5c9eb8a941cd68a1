import { beforeEach, expect, test } from "vitest";
import { type SessionOperation, sessionChunkBytes } from "#api/sessions/api.ts";
import { SessionFixture } from "../testing/session-fixture.ts";

let fixture: SessionFixture;
let client: ReturnType<SessionFixture["connect"]>;
let count = 0;
beforeEach(async () => {
  fixture = new SessionFixture();
  client = fixture.connect(await fixture.open());
  await done({ writeFile: { path: "d/a", mode: 0o4755 } }, "hello");
});

/** Returns the operation's last event, with all its output. */
async function done(operation: SessionOperation, input?: string) {
  const id = `op-${count++}`;
  await client.send(id, operation);
  if (input !== undefined) await client.sendMessage({ type: "input", id, offset: 0, end: true }, input);

  const events = client.of(id).filter(({ type }) => type !== "taken");
  return { ...events.at(-1), text: events.map(({ text }) => text).join("") };
}

const namesIn = async (path: string) => (await fixture.files.list(path, 100)).map(({ name }) => name);

test("a file is appended to, partly read, and replaced", async () => {
  expect(await done({ writeFile: { path: "d/a", append: true } }, " you")).toMatchObject({ result: { sizeBytes: 9 } });
  expect(await done({ readFile: { path: "d/a", offset: 3, length: 4 } })).toMatchObject({
    text: "lo y",
    result: { sizeBytes: 9 },
  });
  await done({ writeFile: { path: "d/a" } }, "new");
  expect(await done({ readFile: { path: "d/a" } })).toMatchObject({ text: "new" });
});

test("appending to a file keeps its mode", async () => {
  await done({ writeFile: { path: "d/a", append: true } }, "!");
  await done({ writeFile: { path: "d/b", append: true } }, "!");
  expect(await fixture.files.list("/w/d", 10)).toMatchObject([{ mode: 0o755 }, { mode: 0o644 }]);
});

test("directories are copied with their modes, renamed, removed, and listed in pages", async () => {
  await done({ copy: { from: "d", to: "d2" } });
  await done({ rename: { from: "d2", to: "e" } });
  await done({ makeDirectory: { path: "f" } });
  await done({ remove: { path: "d" } });
  expect(await done({ listFiles: { path: "e" } })).toMatchObject({
    result: { files: [{ name: "a", sizeBytes: 5, mode: 0o755 }] },
  });
  expect(await done({ listFiles: { path: ".", limit: 1 } })).toMatchObject({
    result: { files: [{ name: "e" }], next: "e" },
  });
  expect(await done({ listFiles: { path: ".", limit: 1, after: "e" } })).toHaveProperty("result", {
    files: [expect.objectContaining({ name: "f" })],
  });
});

test.each<[SessionOperation, string]>([
  [{ readFile: { path: "none" } }, "NotFound"],
  [{ remove: { path: "." } }, "Invalid"],
  [{ copy: { from: "d", to: "d/e" } }, "Invalid"],
  [{ copy: { from: "d", to: "d" } }, "Invalid"],
  [{ copy: { from: "d/a", to: "d" } }, "FileFailed"],
  [{ writeFile: { path: "d" } }, "FileFailed"],
])("%j is %s, and leaves nothing", async (operation, reason) => {
  expect(await done(operation, "")).toMatchObject({ reason, message: expect.not.stringContaining("/w/") });
  expect([await namesIn("/w"), await namesIn("/w/d")]).toEqual([["d"], ["a"]]);
});

test("repeated input is accepted once, and a cancelled write leaves the old file", async () => {
  await client.send("w", { writeFile: { path: "d/a" } });
  await client.sendMessage({ type: "input", id: "w", offset: 0 }, "ab");
  expect(await client.sendMessage({ type: "input", id: "w", offset: 1 }, "bc")).toMatchObject({ offset: 3 });
  expect(await client.sendMessage({ type: "input", id: "w", offset: 9 }, "z")).toMatchObject({ offset: 3 });
  expect(await client.sendMessage({ type: "cancel", id: "w" })).toMatchObject({ reason: "Cancelled" });
  expect([await namesIn("/w/d"), await done({ readFile: { path: "d/a" } })]).toMatchObject([["a"], { text: "hello" }]);
});

test("an append that is cancelled adds nothing", async () => {
  await client.send("w", { writeFile: { path: "d/a", append: true } });
  await client.sendMessage({ type: "input", id: "w", offset: 0 }, "ab");
  expect(await client.sendMessage({ type: "cancel", id: "w" })).toMatchObject({ reason: "Cancelled" });
  expect([await namesIn("/w/d"), await done({ readFile: { path: "d/a" } })]).toMatchObject([["a"], { text: "hello" }]);
});

test("a file is read no further than 4 MiB ahead of its reader", async () => {
  await fixture.files.writeFile("/w/large", Buffer.alloc(65 * sessionChunkBytes));
  expect(await client.send("r", { readFile: { path: "large" } })).toMatchObject({ type: "output", seq: 64 });
  expect(await client.sendMessage({ type: "acknowledge", id: "r", seq: 64 })).toMatchObject({
    type: "completed",
    seq: 66,
  });
});
