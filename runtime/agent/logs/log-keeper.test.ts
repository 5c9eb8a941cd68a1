import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { LogRecord } from "#api/logs/record.ts";
import { readAll } from "#files/bytes.ts";
import { LogSpool } from "#runtime/logs/spool.ts";
import { type Store, StoreRefusedError, StoreUnavailableError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { type KeeperDeps, LogKeeper } from "./log-keeper.ts";
import { LogUsage } from "./log-usage.ts";

const { signal } = new AbortController();
const target = { runUid: "u", attempt: 1 };
const record: LogRecord = { run: "u", attempt: 1, seq: 1, time: "", stream: "stdout", message: "" };
let directory: string;
let store: Store;
let now = 1;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "krt-spool-"));
  store = createMemoryStore({ owner: { clusterUid: "c", namespace: "n" }, random, now: () => now++ });
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const keeperWith = (change: Partial<KeeperDeps> = {}) =>
  new LogKeeper({
    clock,
    random,
    logger,
    store: store.logs,
    spool: new LogSpool(directory, { partBytes: 10, firstParts: 1, lastParts: 2 }),
    budgetBytes: 1000,
    ...change,
  });
const textOf = async (keeper: LogKeeper) => gunzipSync(await readAll((await keeper.open(target)).read())).toString();
const kept = (keeper: LogKeeper) => {
  keeper.keep(target, signal);
  return keeper.settled();
};

test("an attempt without output leaves nothing in spool or store", async () => {
  const keeper = keeperWith();
  keeper.copy([{ ...record, last: true }], [Buffer.from("end\n")]);
  await kept(keeper);
  expect([readdirSync(directory), await Array.fromAsync(store.list())]).toEqual([[], []]);
});

test("an isolated Pod stores an empty log, because the Pod is deleted right afterwards", async () => {
  const keeper = keeperWith({ keepsEmpty: true });
  keeper.copy([{ ...record, last: true }], [Buffer.from("end\n")]);
  await kept(keeper);
  expect([readdirSync(directory), await textOf(keeper)]).toEqual([[], "end\n"]);
});

test("keeps the first and last lines of a long log, which reads the same before and after it is stored", async () => {
  const keeper = keeperWith();
  for (const n of [1, 2, 3, 4, 5]) keeper.copy([record], [Buffer.from(`line ${n}\n`)]);
  const before = await textOf(keeper);
  await kept(keeper);
  expect([before, await textOf(keeper), readdirSync(directory)]).toEqual([
    'line 1\nline 2\n{"part":2}\nline 4\n{"part":3}\nline 5\n',
    before,
    [],
  ]);
});

test("the next agent continues the logs of running attempts, and stores the logs of finished attempts", async () => {
  keeperWith().copy([record], [Buffer.from("one\n")]);
  const second = keeperWith();
  second.storeLeftovers(() => true, signal);
  await second.settled();
  second.copy([record], [Buffer.from("two\n")]);
  const third = keeperWith();
  third.storeLeftovers(() => false, signal);
  await third.settled();
  expect([await textOf(third), readdirSync(directory)]).toEqual(["one\ntwo\n", []]);
});

test.each([
  [new StoreUnavailableError("down"), 1],
  [new StoreRefusedError("denied"), 0],
])("after %s the store has %i logs, and the log stays readable", async (error, logs) => {
  let tries = 0;
  const keeper = keeperWith({
    store: { ...store.logs, put: (...args) => (tries++ === 0 ? Promise.reject(error) : store.logs.put(...args)) },
  });
  keeper.copy([record], [Buffer.from("one\n")]);
  await kept(keeper);
  expect([(await runsWithLogs()).length, readdirSync(directory).length]).toEqual([logs, 1 - logs]);
  expect(await textOf(keeper)).toBe("one\n");
});

test("without a store, the spool keeps the newest finished logs and every running log", async () => {
  const spool = new LogSpool(directory);
  const keeper = keeperWith({ store: undefined, spool });
  keeper.copy([record], [Buffer.from("running\n")]);
  for (const run of ["a", "b", "c"]) {
    keeper.copy([{ ...record, run }], Array(30).fill(Buffer.alloc(2 ** 20)));
    keeper.keep({ runUid: run, attempt: 1 }, signal);
  }

  await keeper.settled();
  expect(new LogSpool(directory).targets.map(({ runUid }) => runUid).sort()).toEqual(["b", "c", "u"]);
});

/** Creates a keeper whose uploads each wait for `before`, after they have opened the log. */
function uploading(before: (upload: number) => Promise<void> = async () => {}) {
  const clock = new VirtualClock();
  let uploads = 0;
  const put: Store["logs"]["put"] = (...args) => before(++uploads).then(() => store.logs.put(...args));
  const keeper = keeperWith({ clock, store: { ...store.logs, put } });
  return { clock, keeper, uploads: () => uploads, print: (text: string) => keeper.copy([record], [Buffer.from(text)]) };
}

const storedText = async () => gunzipSync(await readAll((await store.logs.open(target)).read())).toString();

test("a short attempt is uploaded once, and leaves no timer", async () => {
  const { clock, keeper, print, uploads } = uploading();
  print("one\n");
  await clock.elapse(19_000);
  await kept(keeper);
  expect([uploads(), clock.pending]).toEqual([1, 0]);
});

test("a running attempt's output is stored within 30 seconds despite a failure, and silence costs nothing", async () => {
  const { clock, print, uploads } = uploading(async (upload) => {
    if (upload === 1) throw new StoreUnavailableError("down");
  });
  print("one\n");
  await clock.elapse(30_000);
  await expect.poll(storedText).toBe("one\n");
  await clock.elapse(3_600_000);
  expect(uploads()).toBe(2);
  print("two\n");
  await clock.elapse(30_000);
  await expect.poll(storedText).toBe("one\ntwo\n");
});

test("a failed checkpoint is repeated in time even if the program prints during the upload", async () => {
  const { clock, print, uploads } = uploading(async (upload) => {
    if (upload > 1) return;

    print("two\n");
    throw new StoreUnavailableError("down");
  });
  print("one\n");
  await clock.elapse(29_000);
  await expect.poll(storedText).toBe("one\ntwo\n");
  await clock.elapse(3_600_000);
  expect(uploads()).toBe(2);
});

test("output that arrives after a log was stored does not replace that log", async () => {
  const { clock, keeper, print } = uploading();
  print("one\n");
  await kept(keeper);
  keeper.copy([{ ...record, seq: 2 }], [Buffer.from("late\n")]);
  expect([await textOf(keeper), clock.pending]).toEqual(["one\n", 0]);
});

test("a slow checkpoint cannot overwrite the complete log", async () => {
  const slow = Promise.withResolvers<void>();
  const { clock, keeper, print, uploads } = uploading(async (upload) => (upload === 1 ? slow.promise : undefined));
  print("one\n");
  await clock.elapse(20_000);
  print("two\n");
  await clock.elapse(20_000);
  const stored = kept(keeper);
  await clock.elapse(1000);
  expect(uploads()).toBe(1);
  slow.resolve();
  await stored;
  expect([uploads(), await storedText()]).toEqual([2, "one\ntwo\n"]);
});

test("an unwritable spool does not fail any Run", () => {
  const keeper = keeperWith();
  rmSync(directory, { recursive: true });
  expect(() => keeper.copy([record], [Buffer.from("one\n")])).not.toThrow();
});

async function runsWithLogs(): Promise<string[]> {
  return (await Array.fromAsync(store.list())).filter(({ logs }) => logs).map(({ runUid }) => runUid);
}

async function logUsage(): Promise<LogUsage> {
  const usage = new LogUsage();
  for await (const run of store.list()) usage.add(run);
  return usage;
}

test("of more logs than a sweep remembers, it trims only the oldest", () => {
  const usage = new LogUsage();
  const count = 120_000;
  for (let index = 0; index < count; index++) {
    const modifiedAt = (index * 7919) % count;
    usage.add({ runUid: String(modifiedAt), modifiedAt, artifacts: [], logs: { sizeBytes: 1, modifiedAt } });
  }

  expect([...usage.surplus(count - 3)]).toEqual(["0", "1", "2"]);
  const trimmed = [...usage.surplus(0)];
  expect(trimmed.length).toBeGreaterThanOrEqual(50_000);
  expect(trimmed.every((runUid, index) => runUid === String(index))).toBe(true);
});

test("the budget applies across hours", async () => {
  for (const [runUid, minute] of Object.entries({ a: 1, b: 62, c: 61, d: 121 })) {
    now = minute * 60_000;
    await store.logs.put({ runUid, attempt: 1 }, stream("x".repeat(500)), { maxBytes: 500 });
  }

  await keeperWith().sweep(await logUsage(), signal);
  expect(await runsWithLogs()).toEqual(["b", "d"]);
});

test.each(["cab", "abc", "bac"])(
  "removes the oldest logs beyond the budget, regardless of their names: %s",
  async (order) => {
    for (const runUid of order)
      await store.logs.put({ runUid, attempt: 1 }, stream("x".repeat(500)), { maxBytes: 500 });
    await keeperWith().sweep(await logUsage(), signal);
    expect(await runsWithLogs()).toEqual([...order.slice(1)].sort());
  },
);

test("a log that finds the store full is stored after a sweep", async () => {
  let isFull = true;
  const put: Store["logs"]["put"] = (...args) =>
    isFull ? Promise.reject(new StoreRefusedError("the bucket is full", { isFull })) : store.logs.put(...args);
  const keeper = keeperWith({ store: { ...store.logs, put } });
  keeper.setReclaim(async () => {
    isFull = false;
  });
  keeper.copy([record], [Buffer.from("line\n")]);
  await kept(keeper);
  expect([readdirSync(directory), await textOf(keeper)]).toEqual([[], "line\n"]);
});

test("a log that cannot be removed does not keep other logs from being trimmed", async () => {
  for (const runUid of ["a", "b", "c"]) await store.logs.put({ runUid, attempt: 1 }, stream("log"), { maxBytes: 3 });
  const remove = (runUid: string) =>
    runUid === "b" ? Promise.reject(new StoreRefusedError("access denied")) : store.logs.delete(runUid);
  await keeperWith({ store: { ...store.logs, delete: remove }, budgetBytes: 1 }).sweep(await logUsage(), signal);
  expect(await runsWithLogs()).toEqual(["b"]);
});
