/** `npm run bench:executor` measures the time from requesting `true` to receiving its exit, over an executor's socket. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GrpcExecutorClient } from "#runtime/grpc-executor-client.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";
import { percentiles } from "./percentiles.ts";

const directory = await mkdtemp(join(tmpdir(), "bench-executor-"));
const executor = await startTestExecutor(join(directory, "socket"));
const client = new GrpcExecutorClient(executor.socketPath);
const { bootId } = await client.health();
const times: number[] = [];
for (let run = 0; run < 200; run++) {
  const id = { runUid: `run-${run}`, attempt: 1 };
  const begun = performance.now();
  await client.execute({ ...id, bootId, workingDir: directory, args: ["true"], env: {} });
  await client.watch(id, 0, () => {});
  times.push(performance.now() - begun);
  await client.forget(id);
}
console.log(`${times.length} times \`true\`, p50 / p95 / p99 / max ms: ${percentiles(times)}`);
client.close();
await executor.end("SIGTERM");
await rm(directory, { recursive: true });
