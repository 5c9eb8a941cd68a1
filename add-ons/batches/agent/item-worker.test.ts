import { expect, test } from "vitest";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import type { ExecuteRequest, ExecutionExit, ExecutorClient } from "#runtime/executor-client.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { ItemList } from "./item-list.ts";
import type { ItemEnd } from "./item-result.ts";
import { ItemWorker } from "./item-worker.ts";

test("an item that timed out gets no output of the items that its worker ran afterwards", async () => {
  const clock = new VirtualClock();
  let mark = "";
  const watch: ExecutorClient["watch"] = async (_id, _from, onEvent) => {
    let seq = 0;
    const print = (stream: "stdout" | "stderr", text: string) =>
      onEvent({ kind: "output", seq: ++seq, time: 0, stream, offset: 0, bytes: Buffer.from(text) }, false);
    await print("stdout", `${mark}ready\n`);
    await print("stderr", `${mark}ready\n`);
    await print("stdout", "slow\n");
    await clock.elapse(2000);
    await print("stdout", `terminated\n${mark}0 x1\nsecond\n${mark}1 x0\n${"third\n".repeat(10)}`);
    const exit: ExecutionExit = { cause: "timed-out", outOfMemory: false, leftoverProcesses: 0, message: "" };
    await onEvent({ kind: "exited", seq: ++seq, time: 0, exit }, false);
  };

  const succeed = async () => {};
  const executor = { execute: succeed, cancel: succeed, forget: succeed, watch } as unknown as ExecutorClient;
  const ends: ItemEnd[] = [];
  const left = await new ItemWorker(new ItemList(Uint32Array.of(0, 1, 2), undefined, true), {
    deps: { clock, random: seededRandom(1), executor, files: new MemoryFiles({ root: "/work", now: () => 0 }) },
    base: { runUid: "uid", attempt: 1, env: {} } as unknown as ExecuteRequest,
    program: {
      reject: () => undefined,
      launch(_items, names) {
        mark = names.mark;
        return { files: {}, args: [] };
      },
    },
    directory: "/work",
    itemTimeoutMs: 1000,
    readIntervalMs: 0,
    masking: { secrets: [], mask: (text) => text },
    signal: new AbortController().signal,
    onReady() {},
    onItem: (_item, end) => void ends.push(end),
  }).run();
  expect(ends).toMatchObject([{ error: { reason: "Timeout" }, stdout: { bytes: "slow\nterminated\n" } }]);
  expect(left).toHaveLength(2);
});
