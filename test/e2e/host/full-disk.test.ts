import { closeSync, mkdtempSync, openSync, rmdirSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { bashRun, bashRuntime, namespace } from "#test/integration/support/cluster.ts";
import { ServerProcess } from "#test/integration/support/server-process.ts";
import { until } from "#test/integration/support/until.ts";
import { canMount, mountTmpfs, unmount } from "#test/support/mounts.ts";

const mib = 1 << 20;

let directory: string;
beforeEach(() => {
  directory = mkdtempSync("/tmp/krt-disk-");
  if (canMount) mountTmpfs(directory, 64 * mib);
});
afterEach(() => {
  if (canMount) unmount(directory);

  rmdirSync(directory);
});

/**
 * Fills the remaining disk space.
 * @returns a function that frees it
 */
function fill(name = "taken"): () => void {
  const path = join(directory, name);
  const file = openSync(path, "w");
  try {
    for (const size of [mib, 512]) {
      try {
        for (;;) writeSync(file, Buffer.alloc(size));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
      }
    }
  } finally {
    closeSync(file);
  }

  return () => rmSync(path);
}

test.skipIf(!canMount)(
  "a local cluster on a full disk rejects writes, serves reads, and recovers when space is freed",
  async () => {
    const server = await ServerProcess.start(directory);
    try {
      const { client } = server;
      const { artifactStore: _, ...spec } = bashRuntime().spec;
      await client.of(runtimes).create({ ...bashRuntime(), spec });
      await client.of(runs).create(bashRun("before", "true"));
      const ended = (name: string) =>
        until(client, runs, { name, namespace }, ({ status }) => status?.completionTime !== undefined, 60_000);
      await ended("before");
      const free = fill();
      const big = bashRun("big", `: ${"x".repeat(100_000)}`);
      // The first writes may still find a free page.
      const create = () => client.of(runs).create({ ...big, metadata: { namespace, generateName: "big-" } as never });
      await expect.poll(() => create().then(() => "", String), { timeout: 60_000 }).toContain("disk is full");
      expect((await client.of(runs).get({ name: "before", namespace })).status?.phase).toBe("Succeeded");

      // A program also takes the space that the cluster has released from its reserve.
      const freeReserve = fill("reserve");
      const before = { name: "before", namespace };
      const annotations = { large: "x".repeat(200_000) };
      // This write is rejected at once if a controller's write has already stalled the storage.
      const stalled = Promise.allSettled([client.of(runs).patch(before, { metadata: { annotations } })]);
      const read = () => client.of(runs).get(before, AbortSignal.timeout(30_000)).catch(String);
      await expect.poll(read, { timeout: 120_000 }).toEqual(expect.stringContaining("disk is full"));

      freeReserve();
      free();
      await stalled;
      await expect
        .poll(() => client.of(runs).create(bashRun("after", "true")).catch(String), { timeout: 60_000 })
        .toMatchObject({});
      expect((await ended("after")).status?.phase).toBe("Succeeded");
    } finally {
      await server.end("stop");
    }
  },
);
