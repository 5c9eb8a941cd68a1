import { expect } from "vitest";
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  async "map calls a handler for each item, and yields errors as values"({ client, runtime, directory, shell }) {
    await shell("echo 'def handle(item): return 12 // item[\"n\"]' > divide.py");
    const items = [{ n: 3 }, { n: 0 }, { n: 4 }];
    expect(
      await Array.fromAsync(client.map(items, { runtime, code: `${directory}/divide.py`, parallelism: 1 })),
    ).toMatchObject([
      { index: 0, value: 4 },
      { index: 1, error: { reason: "HandlerFailed", message: expect.stringContaining("ZeroDivisionError") } },
      { index: 2, value: 3 },
    ]);
    expect(await Array.fromAsync(client.map([], { runtime, args: ["true"] }))).toEqual([]);
    await expect(
      Array.fromAsync(client.map(1, { runtime, code: `${directory}/divide.py`, handler: "absent" })),
    ).rejects.toMatchObject({
      name: "BatchStoppedError",
      batch: { reason: "ChunkFailed" },
    });
  },

  async "a result has an error if its standard output did not arrive exactly"({ client, runtime }) {
    const commands = ["echo a", "seq 100000", "printf '\\377'", "seq 100000 >&2", "seq 100000; exit 1"];

    const results = await Array.fromAsync(client.map(commands, { runtime, args: ["sh", "-c", "{}"] }));

    expect(results.map(({ error }) => error?.reason)).toEqual([
      undefined,
      "OutputsTooLarge",
      "OutputsInvalid",
      undefined,
      "ExitNonZero",
    ]);
  },

  async "a Batch can be inspected, retried and deleted"({ client, runtime, unique }) {
    const name = unique("batch");
    const labels = { group: unique("group") };
    await client.submitBatch(3, { runtime, args: ["test", "{}", "!=", "1"], parallelism: 1 }, { name, labels });
    const ended = await client.waitForBatch(name);
    expect(ended).toMatchObject({ phase: "Failed", done: true, completedIndexes: "0,2", failedIndexes: "1" });
    expect([await client.getBatch(name), ...(await client.listBatches({ labels }))]).toEqual([ended, ended]);
    expect(await Array.fromAsync(client.batchResults(name, { indexes: 2 }))).toMatchObject([{ index: 2, exitCode: 0 }]);
    expect(await client.retryBatch(name)).toMatchObject({ done: false });
    expect(await Array.fromAsync(client.batchResults(name, { failed: true }))).toMatchObject([
      { index: 1, exitCode: 1 },
    ]);
    for (const change of [client.suspendBatch, client.resumeBatch, client.cancelBatch]) await change(name);
    await client.deleteBatch(name);
    await expect(client.getBatch(name)).rejects.toMatchObject({ code: 404 });
  },
};
