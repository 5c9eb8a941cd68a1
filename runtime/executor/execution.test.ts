import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { connectExecutor } from "#runtime/link/connect.ts";
import { sleep } from "#system/ports.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { startExecutor } from "./main.ts";

test("leftover processes have a second to exit, counting only time while their output is being read", async () => {
  const directory = await mkdtemp(`${tmpdir()}/execution-`);
  const socketPath = `${directory}/s`;
  const clock = new VirtualClock();
  const ticking = setInterval(() => clock.advance(25), 1);
  const executor = await startExecutor({ socketPath, interpreter: "bash", clock, retainedBytes: 1 });
  const client = connectExecutor(socketPath);
  onTestFinished(async () => {
    client.close();
    await executor.stop(0);
    clearInterval(ticking);
    await rm(directory, { recursive: true });
  });
  const id = { runUid: "u", attempt: 1 };
  const args = ["sh", "-c", "echo unread; sleep 1000 & until [ -e go ]; do sleep 0.01; done"];
  await client.execute({ ...id, bootId: executor.bootId, workingDir: directory, args, env: {} });
  await expect.poll(async () => (await client.list())[0]?.lastSeq).toBe(2);
  await writeFile(`${directory}/go`, "");
  await sleep(clock, 10_000);
  expect((await client.list())[0]).not.toHaveProperty("exit");
  await client.acknowledge(id, 2);
  await expect.poll(async () => (await client.list())[0]?.exit).toMatchObject({ exitCode: 0, leftoverProcesses: 1 });
});
