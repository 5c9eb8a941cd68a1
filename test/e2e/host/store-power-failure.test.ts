import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readAll } from "#files/bytes.ts";
import type { OpenedArtifact, Store } from "#stores/port.ts";
import { createS3Store } from "#stores/s3/store.ts";
import { only } from "#stores/streams.ts";
import { systemClock } from "#system/adapters.ts";
import { freePort } from "#test/support/free-port.ts";
import { canMount, mountImage, unmount } from "#test/support/mounts.ts";
import { bucket, keys, secretOf, versitygwDirectory } from "#test/support/s3/versitygw.ts";

const template = join(import.meta.dirname, "../../../charts/kruntimes-runtimes/templates/store.yaml");

/** Runs the script of the chart's container on an ext4 image. */
async function startStore(image: string): Promise<{ store: Store; volume: string; kill: () => Promise<unknown> }> {
  const volume = `${image}.volume`;
  mkdirSync(volume);
  mountImage(image, volume);
  onTestFinished(() => unmount(volume));

  const address = `127.0.0.1:${await freePort("127.0.0.1")}`;
  const [, script = ""] = /- -ec\n +- \|\n(.*?exec versitygw [^\n]*)/s.exec(readFileSync(template, "utf8")) ?? [];
  const server = spawn("sh", ["-ec", script.replaceAll("/data", volume).replace(":7070", address)], {
    detached: true,
    stdio: ["ignore", "ignore", "inherit"],
    env: {
      PATH: `${await versitygwDirectory()}:${process.env.PATH}`,
      ROOT_ACCESS_KEY_ID: keys.AWS_ACCESS_KEY_ID,
      ROOT_SECRET_ACCESS_KEY: keys.AWS_SECRET_ACCESS_KEY,
    },
  });
  const exited = once(server, "exit");
  function kill(): Promise<unknown> {
    if (server.pid && server.exitCode === null && server.signalCode === null) process.kill(-server.pid, "SIGKILL");
    return exited;
  }

  onTestFinished(async () => void (await kill()));
  const endpoint = `http://${address}`;
  await expect.poll(() => fetch(`${endpoint}/health`).then(({ ok }) => ok, String), { timeout: 60_000 }).toBe(true);
  const owner = { clusterUid: "c", namespace: "n" };
  const store = createS3Store({ spec: { bucket, endpoint }, owner, clock: systemClock, secret: secretOf() });
  return { store, volume, kill };
}

test.skipIf(!canMount)("what the included store has acknowledged survives a power failure", async () => {
  const directory = mkdtempSync(join(tmpdir(), "krt-power-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [disk, survivor] = [join(directory, "disk"), join(directory, "survivor")];
  execFileSync("/sbin/mkfs.ext4", ["-q", "-E", "lazy_itable_init=0,root_owner", disk, "128M"]);

  const small = randomBytes(100);
  const multipart = randomBytes(11 << 20);
  const limits = { maxBytes: multipart.length };
  const artifact = { runUid: "run", name: "large" };
  const log = { runUid: "run", attempt: 1 };
  const before = await startStore(disk);
  await before.store.workspaces.put("saved", only(randomBytes(50)), limits);
  await before.store.put(artifact, only(multipart), limits);
  await before.store.workspaces.put("saved", only(small), limits);
  await before.store.logs.put(log, only(small), limits);

  // The image has only what the file system has sent to its disk, and nothing of its page cache.
  await before.kill();
  execFileSync("cp", ["--sparse=always", disk, survivor]);

  const { store, volume } = await startStore(survivor);
  const has = async (opened: Promise<OpenedArtifact>, content: Buffer): Promise<boolean> =>
    content.equals(await readAll((await opened).read()));
  expect(await has(store.open(store.locate(artifact)), multipart), "an object with several parts").toBe(true);
  expect(await has(store.workspaces.open("saved"), small), "a replaced object").toBe(true);
  expect(await has(store.logs.open(log), small), "the last object").toBe(true);

  // The server does not flush its metadata files, so the objects must work without them.
  expect(await Array.fromAsync(store.list())).toMatchObject([{ runUid: "run", artifacts: ["large"] }]);
  expect(await store.workspaces.list()).toMatchObject([{ name: "saved", sizeBytes: small.length }]);
  await store.put(artifact, only(multipart.reverse()), limits);
  expect(await has(store.open(store.locate(artifact)), multipart), "an object that is stored again").toBe(true);
  await store.delete("run");
  expect(await Array.fromAsync(store.list())).toEqual([]);
  const metadata = readdirSync(join(volume, "metadata"), { recursive: true, encoding: "utf8" });
  expect(
    metadata.filter((path) => path.includes("multipart/")),
    "the metadata of parts",
  ).toEqual([]);
});
