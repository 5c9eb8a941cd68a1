import { expect, test } from "vitest";
import { withStallTimeout } from "#runtime/artifacts/stall-timeout.ts";
import { type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { Semaphore } from "#util/semaphore.ts";

const target = { runUid: "u", name: "a" };
const options = { maxBytes: 1000 };
const owner = { clusterUid: "c", namespace: "n" };

function make(change: Partial<ArtifactStore> = {}) {
  const clock = new VirtualClock();
  const memory = createMemoryStore({ owner, random: seededRandom(1), now: () => clock.now() });
  const store: ArtifactStore = {
    driver: memory.driver,
    put: (...args) => memory.put(...args),
    open: (ref) => memory.open(ref),
    owner: memory.owner,
    locate: (target) => memory.locate(target),
    stat: (ref) => memory.stat(ref),
    list: () => memory.list(),
    delete: (uid) => memory.delete(uid),
    deleteArtifacts: (...args) => memory.deleteArtifacts(...args),
    ...change,
  };
  const abort = new AbortController();
  const held: Promise<unknown>[] = [];
  const stallOptions = {
    clock,
    signal: abort.signal,
    stallMs: () => 60_000,
    hold: (work: Promise<unknown>) => held.push(work),
  };
  return { clock, memory, abort, held, store: withStallTimeout(store, stallOptions) };
}

async function* bytes(count: number, before: () => Promise<void> = async () => {}) {
  for (let n = 0; n < count; n++) {
    await before();
    yield Buffer.from("x");
  }
}

/** Returns the error of a promise, attaching the handler immediately. */
const errorOf = (work: Promise<unknown>) =>
  work.then(
    () => undefined,
    (error: unknown) => error,
  );

test("a stored artifact can be opened and read", async () => {
  const { store } = make();
  const { location } = await store.put(target, bytes(3), options);
  const opened = await store.open({ driver: "Filesystem", location });
  const read: Uint8Array[] = [];
  for await (const chunk of opened.read()) read.push(chunk);
  await opened.close();
  expect(Buffer.concat(read).toString()).toBe("xxx");
});

test("a slow transfer that makes progress has no time limit", async () => {
  const { clock, store } = make();
  const step = () => new Promise<void>((resolve) => clock.after(50_000, resolve));
  const stored = store.put(target, bytes(20, step), options);
  await clock.elapse(20 * 50_000);
  expect((await stored).sizeBytes).toBe(20);
});

test("gives up on a stalled store, and closes its late result", async () => {
  const delayedOpen = Promise.withResolvers<void>();
  let closed = 0;
  const { clock, store, held } = make({
    async open() {
      await delayedOpen.promise;
      return { sizeBytes: 1, read: () => bytes(1), close: async () => void closed++ };
    },
  });
  const error = errorOf(store.open({ driver: "Filesystem", location: {} }));
  await clock.elapse(60_000);
  expect(await error).toBeInstanceOf(StoreUnavailableError);
  expect(closed).toBe(0);
  delayedOpen.resolve();
  await Promise.all(held);
  expect(closed).toBe(1);
});

test("an aborted call fails immediately with the signal's reason, and the next call does not start", async () => {
  const { store, abort } = make({ put: () => new Promise(() => {}) });
  const error = errorOf(store.put(target, bytes(1), options));
  abort.abort(new Error("not wanted"));
  expect(await error).toEqual(new Error("not wanted"));
  await expect(store.stat({ driver: "Filesystem", location: {} })).rejects.toThrow("not wanted");
});

test("a transfer keeps its slot until its work has finished", async () => {
  const semaphore = new Semaphore(1);
  const { signal } = new AbortController();
  const started = Promise.withResolvers<void>();
  await semaphore.run(async (hold) => hold(started.promise), signal);
  let entered = false;
  const next = semaphore.run(async () => {
    entered = true;
  }, signal);
  await new Promise((resolve) => setImmediate(resolve));
  expect(entered).toBe(false);
  started.resolve();
  await next;
  expect(entered).toBe(true);
});
