import { createHash } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { readAll } from "#files/bytes.ts";
import type { Files } from "#files/port.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { ownerMarkerName } from "#stores/owner.ts";
import {
  ArtifactInvalidError,
  type ArtifactLocator,
  ArtifactMissingError,
  type Store,
  type StoredRun,
  type StoreOwner,
  StoreUnavailableError,
} from "#stores/port.ts";
import { storeContract } from "#stores/testing/contract.ts";
import { type Faults, faultyFiles } from "#stores/testing/faulty-files.ts";
import { createMemoryStore, memoryVolume } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemRandom } from "#system/adapters.ts";

/** Tests the volume's contents, beyond the store contract. `files` bypasses the store to inspect and corrupt them. */
interface Subject {
  readonly files: Files;
  open(options?: { owner?: Partial<StoreOwner>; claim?: string; faults?: Faults }): Store;
}

const owner: StoreOwner = { clusterUid: "c1", namespace: "default" };
const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

async function filesystem(): Promise<Subject> {
  const root = await mkdtemp(join(tmpdir(), "store-"));
  cleanups.push(() => rm(root, { recursive: true, force: true }));
  const files = await openSystemFiles(root);
  return {
    files,
    open: ({ owner: other = {}, claim = "claim", faults } = {}) =>
      createFilesystemStore({
        files: faults ? faultyFiles(files, faults) : files,
        owner: { ...owner, ...other },
        volumeClaimName: claim,
        random: systemRandom,
      }),
  };
}

async function memory(): Promise<Subject> {
  const files = memoryVolume({ now: () => 5 });
  return {
    files,
    open: ({ owner: other = {}, claim = "claim", faults } = {}) => {
      if (!faults) {
        return createMemoryStore(
          { owner: { ...owner, ...other }, volumeClaimName: claim, random: systemRandom, now: () => 5 },
          files,
        );
      }

      return createFilesystemStore({
        files: faultyFiles(files, faults),
        owner: { ...owner, ...other },
        volumeClaimName: claim,
        random: systemRandom,
      });
    },
  };
}

const target = { runUid: "11111111-2222-3333-4444-555555555555", name: "dist.tgz" };
const maxBytes = 1_000_000;
const digestOf = (content: string | Uint8Array) => `sha256:${createHash("sha256").update(content).digest("hex")}`;
const ref = (path: string, claim?: string): ArtifactLocator => ({
  driver: "Filesystem",
  location: { filesystem: { path, ...(claim !== undefined && { volumeClaimName: claim }) } },
});

async function contentOf(store: Store, locator: ArtifactLocator): Promise<string> {
  const artifact = await store.open(locator);
  try {
    return (await readAll(artifact.read())).toString();
  } finally {
    await artifact.close();
  }
}

async function listed(store: Store): Promise<StoredRun[]> {
  const runs: StoredRun[] = [];
  for await (const run of store.list()) runs.push(run);
  return runs;
}

/** All files below the root of the volume. */
async function filesBelow(files: Files, path = files.root): Promise<string[]> {
  const found: string[] = [];
  for (const { name, kind } of await files.list(path, 1000)) {
    if (kind === "Directory") found.push(...(await filesBelow(files, `${path}/${name}`)));
    else found.push(`${path}/${name}`.slice(files.root.length + 1));
  }

  return found;
}

const uid = target.runUid;
const foreign: Record<string, ArtifactLocator> = {
  "another driver": { driver: "S3", location: { s3: { bucket: "b", key: "k" } } },
  "a location that does not match the driver": { driver: "Filesystem", location: { s3: { bucket: "b", key: "k" } } },
  "another claim": ref(`runs/${uid}/artifacts/dist.tgz`, "other"),
  "no claim": ref(`runs/${uid}/artifacts/dist.tgz`),
  "an absolute path": ref(`/runs/${uid}/artifacts/dist.tgz`, "claim"),
  "a path that climbs": ref(`runs/${uid}/artifacts/../owner.json`, "claim"),
  "a path that climbs out": ref(`runs/../artifacts/dist.tgz`, "claim"),
  "the marker": ref(`runs/${uid}/owner.json`, "claim"),
  "a deeper path": ref(`runs/${uid}/artifacts/a/b`, "claim"),
  "the directory": ref(`runs/${uid}/artifacts`, "claim"),
  "an empty name": ref(`runs/${uid}/artifacts/`, "claim"),
  "a NUL": ref(`runs/${uid}/artifacts/a\0b`, "claim"),
};

for (const [name, make] of [
  ["filesystem", filesystem],
  ["memory", memory],
] as const) {
  storeContract(name, async () => {
    const { open } = await make();
    return { open: (owner) => open({ owner }), foreign };
  });
}

describe.each([
  ["filesystem", filesystem],
  ["memory", memory],
] as const)("%s store", (_, make) => {
  test("a stored artifact can be opened, with its size and digest", async () => {
    const store = (await make()).open();
    const stored = await store.put(target, stream("hello world", 4), { maxBytes });
    expect(stored).toEqual({
      location: { filesystem: { path: `runs/${target.runUid}/artifacts/dist.tgz`, volumeClaimName: "claim" } },
      sizeBytes: 11,
      digest: digestOf("hello world"),
    });
    const locator = { driver: store.driver, location: stored.location };
    expect(await contentOf(store, locator)).toBe("hello world");
    expect(await store.stat(locator)).toEqual({ sizeBytes: 11 });
    const artifact = await store.open(locator);
    expect(artifact.sizeBytes).toBe(11);
    expect((await readAll(artifact.read(6, 9))).toString()).toBe("wor");
    await artifact.close();
  });

  test("a second put replaces the first", async () => {
    const { open, files } = await make();
    const store = open();
    const { location } = await store.put(target, stream("one"), { maxBytes });
    await store.put(target, stream("second"), { maxBytes });
    expect(await contentOf(store, { driver: store.driver, location })).toBe("second");
    expect(await filesBelow(files)).toEqual([
      `runs/${target.runUid}/artifacts/dist.tgz`,
      `runs/${target.runUid}/owner.json`,
    ]);
  });

  test("rejects an artifact one byte over the limit, and leaves nothing behind", async () => {
    const { open, files } = await make();
    const store = open();
    await expect(store.put(target, stream("12345"), { maxBytes: 4 })).rejects.toThrow(ArtifactInvalidError);
    expect(await filesBelow(files)).toEqual([`runs/${target.runUid}/owner.json`]);
    await store.put(target, stream("1234"), { maxBytes: 4 });
  });

  test("a source error passes through, keeps the old artifact and leaves nothing new", async () => {
    const { open, files } = await make();
    const store = open();
    const { location } = await store.put(target, stream("old"), { maxBytes });
    const error = new Error("source broke");
    const broken = (async function* () {
      yield Buffer.from("half");
      throw error;
    })();
    await expect(store.put(target, broken, { maxBytes })).rejects.toBe(error);
    expect(await contentOf(store, { driver: store.driver, location })).toBe("old");
    expect(await filesBelow(files)).toHaveLength(2);
  });

  test("an abort ends a put that waits for its source", async () => {
    const { open, files } = await make();
    const abort = new AbortController();
    const started = Promise.withResolvers<void>();
    const hanging = (async function* () {
      yield Buffer.from("x");
      started.resolve();
      await new Promise(() => {});
    })();
    const put = open().put(target, hanging, { maxBytes, signal: abort.signal });
    await started.promise;
    abort.abort(new Error("timed out"));
    await expect(put).rejects.toThrow("timed out");
    expect(await filesBelow(files)).toEqual([`runs/${target.runUid}/owner.json`]);
    await expect(open().put(target, stream("x"), { maxBytes, signal: abort.signal })).rejects.toThrow("timed out");
  });

  test("two concurrent puts of an artifact leave one of them intact", async () => {
    const { open, files } = await make();
    const a = open();
    const b = open();
    const contents = ["a".repeat(50_000), "b".repeat(50_000)];
    const [stored] = await Promise.all([
      a.put(target, stream(contents[0] ?? "", 1000), { maxBytes }),
      b.put(target, stream(contents[1] ?? "", 1000), { maxBytes }),
    ]);
    expect(contents).toContain(await contentOf(a, { driver: a.driver, location: stored.location }));
    expect(await filesBelow(files)).toHaveLength(2);
  });

  test("reports an artifact that does not exist as missing", async () => {
    const store = (await make()).open();
    const missingRef = ref(`runs/${target.runUid}/artifacts/dist.tgz`, "claim");
    await expect(store.open(missingRef)).rejects.toThrow(ArtifactMissingError);
    expect(await store.stat(missingRef)).toBeUndefined();
    await store.put({ ...target, name: "other" }, stream("x"), { maxBytes });
    await expect(store.open(missingRef)).rejects.toThrow(ArtifactMissingError);
    expect(await store.stat(missingRef)).toBeUndefined();
  });

  test.each(["", ".", "..", "a/b", "a\\b", "a\0", "\ud800", ".kruntimes", "n".repeat(256)])(
    "%j cannot be the name of an artifact",
    async (name) => {
      const { open, files } = await make();
      await expect(open().put({ ...target, name }, stream("x"), { maxBytes })).rejects.toThrow(ArtifactInvalidError);
      expect(await filesBelow(files)).toEqual([]);
    },
  );

  test.each(["", "..", "a/b", ".", "a\0", "x".repeat(64)])("%j cannot be the UID of a Run", async (runUid) => {
    const { open, files } = await make();
    await expect(open().put({ ...target, runUid }, stream("x"), { maxBytes })).rejects.toThrow(ArtifactInvalidError);
    await expect(open().delete(runUid)).rejects.toThrow(ArtifactInvalidError);
    expect(await filesBelow(files)).toEqual([]);
  });

  test.each(Object.entries(foreign))("rejects a reference: %s", async (_name, locator) => {
    const store = (await make()).open();
    await store.put(target, stream("x"), { maxBytes });
    await expect(store.open(locator)).rejects.toThrow(ArtifactInvalidError);
    await expect(store.stat(locator)).rejects.toThrow(ArtifactInvalidError);
  });

  test.each([{ clusterUid: "c2" }, { namespace: "other" }])(
    "owner %j can neither read, replace, list nor remove",
    async (other) => {
      const { open, files } = await make();
      const { location } = await open().put(target, stream("mine"), { maxBytes });
      const otherStore = open({ owner: other });
      const locator = { driver: otherStore.driver, location };
      await expect(otherStore.open(locator)).rejects.toThrow(/another cluster or namespace/);
      await expect(otherStore.stat(locator)).rejects.toThrow(ArtifactInvalidError);
      await expect(otherStore.put(target, stream("evil"), { maxBytes })).rejects.toThrow(ArtifactInvalidError);
      await expect(otherStore.delete(uid)).rejects.toThrow(ArtifactInvalidError);
      expect(await listed(otherStore)).toEqual([]);
      expect(await contentOf(open(), locator)).toBe("mine");
      expect(await filesBelow(files)).toHaveLength(2);
    },
  );

  test("data without a marker has no owner", async () => {
    const { open, files } = await make();
    await files.makeDirectory(`${files.root}/runs/${uid}/artifacts`);
    await files.writeFile(`${files.root}/runs/${uid}/artifacts/dist.tgz`, Buffer.from("x"));
    const store = open();
    await expect(store.open(ref(`runs/${uid}/artifacts/dist.tgz`, "claim"))).rejects.toThrow(ArtifactMissingError);
    expect(await listed(store)).toEqual([]);
    await store.delete(uid);
    expect(await filesBelow(files)).toHaveLength(1);
  });

  test("delete removes all of one Run's data and nothing else, and is idempotent", async () => {
    const { open, files } = await make();
    const store = open();
    const { location } = await store.put(target, stream("x"), { maxBytes });
    await store.put({ runUid: "run-2", name: "b" }, stream("y"), { maxBytes });
    await store.delete(uid);
    await store.delete(uid);
    await store.delete("never-there");
    await expect(store.open({ driver: store.driver, location })).rejects.toThrow(ArtifactMissingError);
    expect(await filesBelow(files)).toEqual(["runs/run-2/artifacts/b", "runs/run-2/owner.json"]);
  });

  test("an unowned directory is listed and removed if it is empty, and kept otherwise", async () => {
    const { open, files } = await make();
    const runs = `${files.root}/runs`;
    for (const path of ["empty", "begun/artifacts", "full/artifacts"]) await files.makeDirectory(`${runs}/${path}`);
    await files.writeFile(`${runs}/full/artifacts/a`, Buffer.from("whose?"));
    const store = open();
    expect((await listed(store)).map(({ runUid }) => runUid).sort()).toEqual(["begun", "empty"]);
    for (const runUid of ["empty", "begun", "full"]) await store.delete(runUid);
    expect((await files.list(runs, 10)).map(({ name }) => name)).toEqual(["full"]);
    expect(await filesBelow(files)).toEqual(["runs/full/artifacts/a"]);
  });

  test("a delete that was interrupted can be finished", async () => {
    const { open, files } = await make();
    await open().put(target, stream("x"), { maxBytes });
    const broken = open({
      faults: { fail: (call, path) => (call === "remove" && path.endsWith(uid) ? "Failed" : undefined) },
    });
    await expect(broken.delete(uid)).rejects.toThrow(StoreUnavailableError);
    expect(await listed(open())).toHaveLength(1);
    await open().delete(uid);
    expect(await filesBelow(files)).toEqual([]);
  });

  test.each([
    ["write", "NoSpace"],
    ["createFile", "NoSpace"],
    ["makeDirectory", "NoSpace"],
    ["createFile", "Denied"],
    ["sync", "Failed"],
    ["rename", "Failed"],
    ["syncDirectory", "Failed"],
  ] as const)("%s failing with %s is a store error, and a retry succeeds", async (failing, code) => {
    const { open, files } = await make();
    const faults: Faults = { fail: (call) => (call === failing ? code : undefined) };
    const store = open({ faults });
    await expect(store.put(target, stream("content"), { maxBytes })).rejects.toThrow(StoreUnavailableError);
    expect((await filesBelow(files)).filter((path) => path.includes("incoming"))).toEqual([]);
    faults.fail = () => undefined;
    const { location } = await store.put(target, stream("content"), { maxBytes });
    expect(await contentOf(store, { driver: store.driver, location })).toBe("content");
  });

  test("content, name and directory are made durable, in this order, before a put ends", async () => {
    const { open, files } = await make();
    await open().put(target, stream("first, so that the directories exist"), { maxBytes });
    const calls: string[] = [];
    const record = (call: string, path: string) => {
      calls.push(`${call} ${path.slice(files.root.length + 1).replace(/incoming-.*/, "incoming")}`);
      return undefined;
    };

    await open({ faults: { fail: record } }).put(target, stream("x"), { maxBytes });
    const run = `runs/${target.runUid}`;
    const wanted = [
      `write ${run}/incoming`,
      `sync ${run}/incoming`,
      `rename ${run}/artifacts/dist.tgz`,
      `syncDirectory ${run}/artifacts`,
    ];
    expect(calls.filter((call) => wanted.includes(call))).toEqual(wanted);
  });

  test("the content of the owner marker is durable before the marker appears", async () => {
    const { open } = await make();
    const calls: string[] = [];
    const record = (call: string, path: string) =>
      void calls.push(path.endsWith(ownerMarkerName) ? `${call} marker` : call);
    await open({ faults: { fail: record } }).put(target, stream("x"), { maxBytes });
    const writes = calls.filter((call) => /^(write|sync$|rename)/.test(call));
    expect(writes.slice(0, 3)).toEqual(["write", "sync", "rename marker"]);
  });

  test("a log and all of its directories are synced before the store acknowledges it", async () => {
    const { open, files } = await make();
    const synced: string[] = [];
    const fail = (call: string, path: string) => {
      if (call.startsWith("sync")) synced.push(path.slice(files.root.length + 1).replace(/incoming-.*/, "incoming"));
      return undefined;
    };

    await open({ faults: { fail } }).logs.put({ runUid: target.runUid, attempt: 1 }, stream("first"), { maxBytes });

    const run = `runs/${target.runUid}`;
    expect(synced).toEqual([`${run}/incoming`, `${run}/incoming`, `${run}/logs`, run, "runs"]);
  });

  test("a volume failure during a read is a store error", async () => {
    const { open } = await make();
    const faults: Faults = {};
    const store = open({ faults });
    const { location } = await store.put(target, stream("content"), { maxBytes });
    faults.fail = (call) => (call === "read" ? "Failed" : undefined);
    await expect(contentOf(store, { driver: store.driver, location })).rejects.toThrow(StoreUnavailableError);
    faults.fail = (call) => (call === "openFile" ? "Denied" : undefined);
    await expect(store.open({ driver: store.driver, location })).rejects.toThrow(StoreUnavailableError);
  });
});

test("a link planted in the volume is a permanent error", async () => {
  const files = memoryVolume({ now: () => 0 });
  const store = createMemoryStore({ owner, random: systemRandom, now: () => 0 }, files);
  const { location } = await store.put(target, stream("x"), { maxBytes });
  await files.remove(`${files.root}/${location.filesystem?.path}`);
  files.addEntry(`${files.root}/${location.filesystem?.path}`, "Symlink");
  await expect(store.open({ driver: "Filesystem", location })).rejects.toThrow(ArtifactInvalidError);
});

test("a full volume is a store error and keeps the existing data", async () => {
  const files = memoryVolume({ now: () => 0, capacityBytes: 1000 });
  const store = createMemoryStore({ owner, random: systemRandom, now: () => 0 }, files);
  const { location } = await store.put(target, stream("old"), { maxBytes });
  await expect(store.put(target, stream("x".repeat(2000), 100), { maxBytes: 5000 })).rejects.toThrow(/no space left/);
  expect(await contentOf(store, { driver: "Filesystem", location })).toBe("old");
  await store.put({ ...target, name: "small" }, stream("x".repeat(500)), { maxBytes });
});
