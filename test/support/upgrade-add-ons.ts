import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, vi } from "vitest";
import type { Cluster } from "#sdk/index.ts";

const runtime = "bash";

/** Stores a Function, a Batch with a failed item, a snapshot and a paused session. */
export async function storeAddOns(cluster: Cluster): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "krt-upgrade-"));
  const from = join(folder.path, "main.sh");
  await writeFile(from, "handle() { echo served; }\n");
  await cluster.deployFunction("kept", { from, runtime });
  const args = ["sh", "-c", 'echo "item $0"; [ "$0" != 7 ]', "{}"];
  await cluster.submitBatch(200, { runtime, args, parallelism: 2 }, { name: "kept" });
  await cluster.waitForBatch("kept");
  const session = await cluster.openSession({ runtime, name: "paused" });
  await session.exec("echo work > file; echo home > ~/file");
  await session.snapshot({ name: "kept" });
  await session.pause();
}

/** Checks everything that {@link storeAddOns} stored. */
export async function expectAddOns(cluster: Cluster): Promise<void> {
  const call = () => cluster.callFunction("kept", {});
  await vi.waitFor(async () => expect(await call()).toBe("served\n"), { timeout: 120_000, interval: 500 });
  expect(await cluster.getFunction("kept")).toMatchObject({ revision: 1 });
  expect(await Array.fromAsync(cluster.batchResults("kept"))).toMatchObject(
    Array.from({ length: 200 }, (_, index) => ({ index, stdout: `item ${index}\n` })),
  );
  expect(await Array.fromAsync(cluster.batchResults("kept", { failed: true }))).toMatchObject([{ index: 7 }]);
  for (const open of [
    () => cluster.resumeSession("paused"),
    () => cluster.openSession({ runtime, snapshot: "kept" }),
  ]) {
    const session = await open();
    expect((await session.exec("cat file ~/file")).stdout).toBe("work\nhome\n");
    await session.close();
  }
}
