/** Runs an executor with a modest Run and a greedy Run, and prints how they end. */

import { writeFileSync } from "node:fs";
import type { LimitAmounts } from "#api/runs/limits.ts";
import { startExecutor } from "#runtime/executor/main.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { silentLogger } from "#system/silent-logger.ts";

const socketPath = "/tmp/socket";
const executor = await startExecutor({ socketPath, command: ["sh"], log: silentLogger });
const client = connectExecutor(socketPath);
const { bootId, oomGroup, largestBefore } = await client.health();
const print = (value: object) => process.stdout.write(`${JSON.stringify(value)}\n`);
print({ oomGroup, largestBefore });

async function run(runUid: string, script: string, amounts: LimitAmounts = {}): Promise<void> {
  const id = { runUid, attempt: 1 };
  await client.execute({
    ...id,
    bootId,
    workingDir: "/tmp",
    args: ["sh", "-c", script],
    env: {},
    limits: { ...amounts, directories: [] },
  });
  await client.watch(id, 0, (event) => {
    if (event.kind === "exited" && event.exit.breach) print({ runUid, ...event.exit.breach });
    else if (event.kind === "exited")
      print({ runUid, end: event.exit.signal ?? event.exit.exitCode, outOfMemory: event.exit.outOfMemory });
  });
}

const [, , scenario] = process.argv;
if (scenario !== "restarted") {
  const take = (size: string) => `dd if=/dev/zero bs=${size} count=1 | sleep 1000`;
  const outrun = `${take("120M")} & until [ -L socket.largest ]; do sleep 0.1; done; kill -STOP ${process.pid};`;
  const modest = run("modest", `until [ -e ${scenario} ]; do sleep 0.2; done`);
  await run(
    "greedy",
    scenario === "too-late"
      ? `${outrun} ${take("600M")}`
      : `${`${take("15M")} & `.repeat(10)} while sleep 0.5; do ${take("4M")} & done`,
  );
  writeFileSync(`/tmp/${scenario}`, "");
  await modest;
}

if (scenario === "writable") {
  await run("memory", "dd if=/dev/zero of=/dev/null bs=60M count=1", { memory: 20 * 2 ** 20 });
  await run("processes", "for n in $(seq 50); do sleep 1000 & done; wait", { processes: 5 });
  await run("within", "true | true", { memory: 20 * 2 ** 20, processes: 5 });
}

client.close();
await executor.stop(0);
