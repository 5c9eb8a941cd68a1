/** `npm run bench -- executor` measures the time from requesting `true` to receiving its exit, over an executor's socket. */
import { join } from "node:path";
import { GrpcExecutorClient } from "#runtime/grpc-executor-client.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";
import { tempDirectory } from "./setup.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

export async function measure(table: Table, cleanup: AsyncDisposableStack): Promise<void> {
  const directory = await tempDirectory(cleanup);
  const executor = await startTestExecutor(join(directory, "socket"));
  cleanup.defer(async () => void (await executor.end("SIGTERM")));
  const client = cleanup.adopt(new GrpcExecutorClient(executor.socketPath), (opened) => opened.close());
  const { bootId } = await client.health();
  const times: number[] = [];
  for (let run = 0; run < 200; run++) {
    const id = { runUid: `run-${run}`, attempt: 1 };
    const ms = await timed(async () => {
      await client.execute({ ...id, bootId, workingDir: directory, args: ["true"], env: {} });
      await client.watch(id, 0, () => {});
    });
    times.push(ms);
    await client.forget(id);
  }
  table.addTimes("`true` through an executor", times);
}
