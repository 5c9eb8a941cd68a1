/** Reads running Runs whose records the node removes, with the agent's real spool. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import type { LogItem } from "#api/logs/api.ts";
import type { LogRecord } from "#api/logs/record.ts";
import { readAll } from "#files/bytes.ts";
import { LogSpool } from "#runtime/logs/spool.ts";
import { only } from "#stores/streams.ts";
import { type Followed, LogFixture } from "#test/support/log-fixture.ts";
import { timestamp } from "#util/time.ts";
import { type FetchAttempt, keptLog } from "../kept-logs/kept-log.ts";

const target = { runUid: "run-a", attempt: 1 };
const messages = (items: readonly LogItem[]): string[] => items.map(({ message }) => message);

async function next(followed: Followed, count: number): Promise<(string | undefined)[]> {
  const found: (string | undefined)[] = [];
  while (found.length < count) found.push((await followed.next())?.message);
  return found;
}

/** Starts a Run. Each line is a part of the copy, which keeps the first line and the last `lastParts` lines. */
function setup({ lastParts = 100, hasCopy = true } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "krt-backfill-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const spool = new LogSpool(directory, { partBytes: 1, firstParts: 1, lastParts });
  const fetch: FetchAttempt = async (_attempt, _signal, firstPart) =>
    hasCopy ? only(gzipSync(await readAll(spool.open(target, firstPart).read()))) : undefined;
  const fixture = new LogFixture("pods/log", undefined, { open: (wanted, signal) => keptLog(wanted, fetch, signal) });
  const status = fixture.on("p", { startTime: timestamp(fixture.clock.now() - 10_000) });
  fixture.run("a", status);
  let seq = 0;
  let end = 0;
  /** Writes a record that only the copy receives. */
  function lose(message: string, more: Partial<LogRecord> = {}): string {
    seq = more.seq ?? seq + 1;
    if (more.stream !== "system") end += message.length + 1;

    const line = fixture.line("a", seq, message, more.stream === "system" ? more : { end });
    spool.append(target, [Buffer.from(line)]);
    return line;
  }

  const print = (...record: Parameters<typeof lose>) => fixture.pod("p").print(lose(...record));
  const fail = () => fixture.run("a", { ...status, phase: "Failed", completionTime: timestamp(fixture.clock.now()) });
  function finish(): void {
    print("", { stream: "system", last: true });
    fail();
  }

  function rotate(): void {
    fixture.pod("p").stored.pass(1000);
    fixture.pod("p").replace(fixture.line("neighbour", 1, "noise"));
  }

  return { fixture, lose, print, rotate, fail, finish };
}

test.each([{}, { cursor: "start" }])("a quiet Run keeps its log through a rotation, read with %o", async (query) => {
  const { fixture, print, rotate, finish } = setup();
  print("one");
  rotate();
  const { items, cursor } = await fixture.snapshot("a", query);
  expect(messages(items)).toEqual(["one"]);
  expect((await fixture.snapshot("a", { cursor })).items).toEqual([]);
  print("warning", { stream: "system" });
  const followed = await fixture.follow("a", query);
  const resumed = await fixture.follow("a", { cursor });
  expect([await next(followed, 2), await next(resumed, 1)]).toEqual([["one", "warning"], ["warning"]]);
  print("two");
  finish();
  expect([messages(await followed.rest()), messages(await resumed.rest())]).toEqual([["two"], ["two"]]);
  await expect.poll(() => fixture.pod("p").open).toBe(0);
});

test("a follower gets each record once when its stream skips records and the agent restarts", async () => {
  const { fixture, print, lose, finish } = setup();
  const followed = await fixture.follow("a", { cursor: "start" });
  for (const round of [1, 2, 3]) {
    print(`restart ${round}`, { stream: "system", seq: 1 });
    print("one");
    expect(await next(followed, 2)).toEqual([`restart ${round}`, "one"]);
    lose("two");
    print("three");
    expect(await next(followed, 2)).toEqual(["two", "three"]);
  }

  finish();
  expect(await followed.rest()).toEqual([]);
});

test("a follower gets a skipped record even if the Run prints nothing after it", async () => {
  const { fixture, print, lose, rotate } = setup();
  print("one");
  const followed = await fixture.follow("a", { cursor: "start" });
  await followed.next();
  lose("two");
  rotate();
  expect(await next(followed, 1)).toEqual(["two"]);
  await followed.leave();
});

test("cursors stay valid when the copy loses its middle, and the gap is marked", async () => {
  const { fixture, print, rotate } = setup({ lastParts: 2 });
  for (const text of "123") print(text);
  rotate();
  const { cursor } = await fixture.snapshot("a");
  for (const text of "45") print(text);
  expect(messages((await fixture.snapshot("a", { cursor })).items)).toEqual(["4", "5"]);
  const gap = "2 records are missing here: the log was too long to keep in full, or the Pod's disk was full";
  for (const query of [{}, { cursor: "start" }])
    expect(messages((await fixture.snapshot("a", query)).items)).toEqual(["1", gap, "4", "5"]);
});

test("the log of a lost Pod can be read before and after the Run fails, and reports its missing end", async () => {
  const { fixture, print, fail } = setup();
  print("one");
  fixture.unavailable = true;
  expect(messages((await fixture.snapshot("a")).items)).toEqual(["one"]);
  const followed = await (await fixture.follow("a", { cursor: "start" })).rest();
  expect(followed).toMatchObject([{ message: "one" }, { status: { code: 503 } }]);
  fixture.deletePod("p");
  fail();
  const { items, cursor } = await fixture.snapshot("a", { cursor: "start" });
  expect(messages(items)).toEqual(["one", expect.stringContaining("later output may be missing")]);
  expect((await fixture.snapshot("a", { cursor })).items).toEqual([]);
});

test.each([{}, { cursor: "start" }])("without a copy, an emptied log has one notice, read with %o", async (query) => {
  const { fixture, print, rotate } = setup({ hasCopy: false });
  print("one");
  rotate();
  const notice = [expect.stringContaining("earlier output of attempt 1 may be missing")];
  const { items, cursor } = await fixture.snapshot("a", query);
  expect(messages(items)).toEqual(notice);
  expect((await fixture.snapshot("a", { cursor })).items).toEqual([]);
  const followed = await fixture.follow("a", query);
  expect(await next(followed, 1)).toEqual(notice);
  await followed.leave();
});
