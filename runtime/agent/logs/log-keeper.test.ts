import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { LogRecord } from "#api/log-record.ts";
import { readAll } from "#files/bytes.ts";
import { silentLogger as logger } from "#kube/silent-logger.ts";
import { systemClock as clock, systemRandom as random } from "#kube/system.ts";
import { LogSpool } from "#runtime/logs/spool.ts";
import { type Store, StoreRefusedError, StoreUnavailableError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { type KeeperDeps, LogKeeper } from "./log-keeper.ts";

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
    spool: new LogSpool(directory, 10),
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

test("keeps the newest lines of a long log, which reads the same before and after it is stored", async () => {
  const keeper = keeperWith();
  for (const n of [1, 2, 3, 4, 5]) keeper.copy([record], [Buffer.from(`line ${n}\n`)]);
  const before = await textOf(keeper);
  await kept(keeper);
  expect([before, await textOf(keeper), readdirSync(directory)]).toEqual(["line 3\nline 4\nline 5\n", before, []]);
});

test("the next agent continues the logs of running attempts, and stores those of finished attempts", async () => {
  keeperWith().copy([record], [Buffer.from("one\n")]);
  const second = keeperWith();
  second.keepLeft(() => true, signal);
  await second.settled();
  second.copy([record], [Buffer.from("two\n")]);
  const third = keeperWith();
  third.keepLeft(() => false, signal);
  await third.settled();
  expect([await textOf(third), readdirSync(directory)]).toEqual(["one\ntwo\n", []]);
});

test.each([
  [new StoreUnavailableError("down"), 1],
  [new StoreRefusedError("denied"), 0],
])("after %s the store has %i logs, and the spool none", async (error, logs) => {
  let tries = 0;
  const keeper = keeperWith({
    store: { ...store.logs, put: (...args) => (tries++ === 0 ? Promise.reject(error) : store.logs.put(...args)) },
  });
  keeper.copy([record], [Buffer.from("one\n")]);
  await kept(keeper);
  expect([(await Array.fromAsync(store.logs.list())).length, readdirSync(directory)]).toEqual([logs, []]);
});

test("an unwritable spool does not fail any Run", () => {
  const keeper = keeperWith();
  rmSync(directory, { recursive: true });
  expect(() => keeper.copy([record], [Buffer.from("one\n")])).not.toThrow();
});

test("the budget applies across hours", async () => {
  for (const [runUid, minute] of Object.entries({ a: 1, b: 62, c: 61, d: 121 })) {
    now = minute * 60_000;
    await store.logs.put({ runUid, attempt: 1 }, stream("x".repeat(500)), { maxBytes: 500 });
  }
  await keeperWith().sweep(signal);
  expect(await Array.fromAsync(store.logs.list(), ({ runUid }) => runUid)).toEqual(["b", "d"]);
});

test.each(["cab", "abc", "bac"])(
  "removes the oldest logs beyond the budget, regardless of their names: %s",
  async (order) => {
    for (const runUid of order)
      await store.logs.put({ runUid, attempt: 1 }, stream("x".repeat(500)), { maxBytes: 500 });
    await keeperWith().sweep(signal);
    expect(await Array.fromAsync(store.logs.list(), ({ runUid }) => runUid)).toEqual([...order.slice(1)].sort());
  },
);
