/** The built-in cache actions with the agent's side of the exchange, on real files. Each job has a separate agent. */

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestJob, temporaryDirectory } from "#add-ons/github/builtin/testing/job.ts";
import { unlimitedSpace } from "#files/space.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { CacheKeeper } from "#runtime/agent/caches/cache-keeper.ts";
import { serveCaches } from "#runtime/agent/caches/cache-server.ts";
import { entryId, groupOf, maxEntries, objectsOf, surplus } from "#runtime/agent/caches/entries.ts";
import { type CacheStore, StoreRefusedError, StoreUnavailableError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { Semaphore } from "#util/semaphore.ts";

const cache = "actions/cache@v4";
const restore = "actions/cache/restore@v4";
const save = "actions/cache/save@v4";
const dayMs = 86_400_000;

function namespace(budgetBytes = 1_000_000) {
  let time = clock.now();
  const now = () => ++time;
  const store = createMemoryStore({ owner: { clusterUid: "c", namespace: "n" }, random, now }).caches;
  const keeper = (more = {}) => new CacheKeeper({ store, budgetBytes, clock: { ...clock, now }, random, ...more });
  async function job(scopes = ["main"], changes: Partial<CacheStore> = {}) {
    const root = temporaryDirectory();
    const files = await openSystemFiles(root);
    const directory = `${root}/cache`;
    const exited = new AbortController();
    await files.makeDirectory(directory);
    const caches = keeper({ store: { ...store, ...changes } });
    const disk = { reserver: () => unlimitedSpace };
    const deps = { disk, caches, files, clock, random, transfers: new Semaphore(1), directory, scopes };
    const serving = serveCaches(deps, exited.signal);
    onTestFinished(() => {
      exited.abort();
      return serving;
    });
    return new TestJob({ KRUNTIME_CACHE_DIR: directory });
  }

  const saved = async (key: string, file = key, scope = "main") =>
    (await job([scope])).write({ file }).uses(save, { key, path: "file" });
  const matched = async (key: string, more = "", scopes = ["main"]) =>
    (await (await job(scopes)).uses(restore, { key, "restore-keys": more, path: "file" })).outputs["cache-matched-key"];
  return { store, keeper, job, saved, matched, elapse: (ms: number) => (time += ms) };
}

test("a job restores the files, links and modes that a job on another Pod saved, and the exchange leaves no files", async () => {
  const { job } = namespace();
  const inputs = { key: "k", path: "out\n~/.tool" };
  const first = await job();
  const second = await job();
  const step = await first.uses(cache, inputs);
  first.write({ "out/run": "#!/bin/sh\necho ran" }).run("ln -s run out/link; head -c 20000000 /dev/zero > ~/.tool");
  await step.post();
  const { outputs, warnings } = await second.uses(cache, inputs);
  expect([step.outputs, step.warnings, outputs, warnings]).toEqual([{}, [], { "cache-hit": "true" }, []]);
  expect(second.run("echo $(out/link; wc -c < ~/.tool; ls -A $KRUNTIME_CACHE_DIR)")).toBe("ran 20000000");
});

test("an exact key wins, then the newest entry with the key as a prefix, then the restore keys in order", async () => {
  const { saved, matched } = namespace();
  const long = "ü".repeat(100);
  for (const key of ["npm", "npm-old", "npm-new", `${long}a`, `${long}b`]) await saved(key);
  const found = [
    matched("npm"),
    matched("npm-", "npm"),
    matched("x", "npm-o\nnpm"),
    matched(long),
    matched(`${long}c`),
  ];
  expect(await Promise.all(found)).toEqual(["npm", "npm-new", "npm-old", `${long}b`, undefined]);
});

test("a branch prefers its own entries, reads the default branch's entries, and writes only its own", async () => {
  const { store, job, saved, matched } = namespace();
  await saved("k-1");
  const step = await (await job(["topic", "main"])).uses(cache, { key: "k-1", path: "file" });
  await step.post();
  expect([step.outputs, (await store.list()).length]).toEqual([{ "cache-hit": "true" }, 2]);
  await (await job(["topic", "main"])).write({ file: "" }).uses(save, { key: "k-2", path: "file" });
  const found = [matched("k-1", "k-", ["topic", "main"]), matched("k-2"), matched("k-2", "", ["other", "main"])];
  expect(await Promise.all(found)).toEqual(["k-2", undefined, undefined]);
});

test("an entry is immutable, belongs to its paths, and is not transferred for lookup-only", async () => {
  const { job, saved } = namespace();
  for (const file of ["first", "second"]) expect((await saved("k", file)).warnings).toEqual([]);
  const reader = await job();
  const inputs = { key: "k", path: "file" };
  const { outputs } = await reader.uses(cache, { ...inputs, "lookup-only": "true" });
  expect([outputs, reader.run("ls")]).toEqual([{ "cache-hit": "true" }, ""]);
  await reader.uses(restore, inputs);
  expect(reader.run("cat file")).toBe("first");
  await expect(reader.uses(restore, { key: "k", path: "x", "fail-on-cache-miss": "true" })).rejects.toThrow("no cache");
});

test("a save that another Pod overtakes leaves the other Pod's entry", async () => {
  const { store, keeper } = namespace();
  const { signal } = new AbortController();
  const put = (bytes: AsyncIterable<Uint8Array>, sizeBytes: number) =>
    keeper().save("g", "k", { bytes, sizeBytes }, signal);
  async function* slow() {
    await put(stream("first"), 5);
    yield Buffer.from("second");
  }

  expect(await put(slow(), 6)).toBe(false);
  expect([await keeper().find(["g"], ["k"]), (await store.list()).length]).toMatchObject([{ sizeBytes: 5 }, 2]);
});

test("the least recently used entries make way, and an entry above the budget is a warning that evicts nothing", async () => {
  const { saved, matched } = namespace(100_000);
  const noise = (bytes: number) => randomBytes(bytes).toString("base64");
  for (const key of ["used", "idle"]) await saved(key, noise(40_000));
  await matched("used");
  await saved("new", noise(40_000));
  expect((await saved("huge", noise(150_000))).warnings).toEqual([expect.stringContaining("cacheBudgetBytes")]);
  const found = await Promise.all(["used", "idle", "new", "huge"].map((key) => matched(key)));
  expect(found).toEqual(["used", undefined, "new", undefined]);
});

test("the sweep removes expired entries and the remains of failed saves, and applies a smaller budget other than 0", async () => {
  const { store, keeper, saved, matched, elapse } = namespace();
  const leave = (name: string) => store.put(name, stream("x"), { maxBytes: 1 });
  for (const key of ["used", "idle"]) await saved(key);
  await leave("abandoned.data");
  elapse(6 * dayMs);
  await matched("used");
  elapse(2 * dayMs);
  await leave("running.data");
  await keeper({ budgetBytes: 0 }).sweep();
  expect([await matched("used"), (await store.list()).length]).toEqual(["used", 3]);
  await keeper({ budgetBytes: 1 }).sweep();
  expect(await store.list()).toMatchObject([{ name: "running.data" }]);
});

test("the names of an entry with the longest key fit into every store", () => {
  for (const name of objectsOf(entryId(groupOf("s", "v"), "k".repeat(512), clock.now(), random.uuid())))
    expect(name.length).toBeLessThanOrEqual(200);
});

test("the number of entries is limited", () => {
  const ids = Array.from({ length: maxEntries + 1 }, (_, index) => entryId(groupOf("s", "v"), `${index}`, index, "u"));
  const objects = ids.flatMap((id, modifiedAt) => objectsOf(id).map((name) => ({ name, sizeBytes: 0, modifiedAt })));
  expect(surplus(objects, 1, maxEntries)).toEqual(objectsOf(ids[0] ?? ""));
});

test.each([".data", ".json"])(
  "a damaged %s object is a miss with a warning, and the job saves the key again",
  async (end) => {
    const { store, job, saved, matched } = namespace();
    await saved("k");
    const { name = "" } = (await store.list()).find((object) => object.name.endsWith(end)) ?? {};
    await store.put(name, stream("damaged"), { maxBytes: 100 });
    const reader = await job();
    const step = await reader.uses(cache, { key: "k", path: "file" });
    expect([step.outputs, step.warnings, reader.run("ls")]).toEqual([{}, [expect.stringContaining("damaged")], ""]);
    reader.write({ file: "" });
    await step.post();
    expect(await matched("k")).toBe("k");
  },
);

test("a store that fails once is retried, and a store that denies access causes only warnings", async () => {
  const { store, job, matched } = namespace();
  const put = vi.fn(store.put).mockRejectedValueOnce(new StoreUnavailableError("down"));
  await (await job(["main"], { put })).write({ file: "" }).uses(save, { key: "k", path: "file" });
  expect(await matched("k")).toBe("k");
  const denied = await job(["main"], { list: () => Promise.reject(new StoreRefusedError("access denied")) });
  const step = await denied.write({ file: "" }).uses(cache, { key: "k", path: "file" });
  await step.post();
  expect(step.warnings).toEqual(["restore", "save"].map((verb) => `could not ${verb} the cache "k": access denied`));
});

test("the agent rejects invalid requests, and neither reads nor writes through a link", async () => {
  const { store, job } = namespace(100);
  const directory = (await job()).env.KRUNTIME_CACHE_DIR;
  const outside = `${temporaryDirectory()}/private`;
  writeFileSync(outside, "private");
  async function send(id: string, request: unknown) {
    writeFileSync(`${directory}/draft`, typeof request === "string" ? request : JSON.stringify(request));
    renameSync(`${directory}/draft`, `${directory}/${id}.request`);
    await vi.waitUntil(() => !existsSync(`${directory}/${id}.request`), { timeout: 10_000, interval: 10 });
    return JSON.parse(readFileSync(`${directory}/${id}.response`, "utf8"));
  }

  const request = { operation: "save", version: "v", keys: ["k"] };
  for (const invalid of ["{", "x".repeat(100_000), { ...request, keys: [] }, { ...request, operation: "delete" }])
    expect((await send("a", invalid)).error).toContain("invalid request");
  for (const name of ["link.data", "link.response"]) symlinkSync(outside, `${directory}/${name}`);
  expect((await send("link", request)).error).toContain("symbolic link");
  writeFileSync(`${directory}/a.data`, "x".repeat(101));
  expect([(await send("a", request)).error, await store.list()]).toEqual([expect.stringContaining("101 bytes"), []]);
  writeFileSync(`${directory}/a.data`, "content");
  expect([await send("a", request), await send("link", { ...request, operation: "restore" })]).toEqual([
    {},
    { key: "k" },
  ]);
  expect([outside, `${directory}/link.data`].map((path) => readFileSync(path, "utf8"))).toEqual(["private", "content"]);
});
