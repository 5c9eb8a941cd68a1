import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { createLogs } from "#sdk/logs/logs.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRun, bashRuntime, namespace } from "#test/integration/support/cluster.ts";
import { ServerProcess } from "#test/integration/support/server-process.ts";
import { until } from "#test/integration/support/until.ts";
import { canMount, mountTmpfs, unmount } from "#test/support/mounts.ts";

const lineCount = 30_000;
const ref = { name: "printer", namespace };

async function readLog({ transport }: ServerProcess): Promise<{ lines: number; notices: string[] }> {
  const logs = createLogs({ transport, clock: systemClock, random: systemRandom });
  const items = (await Array.fromAsync(await logs.getLogs(namespace, ref.name, { cursor: "start" }).batches())).flat();
  const notices = items.filter(({ stream }) => stream === "system").map(({ message }) => message);
  return { lines: items.length - notices.length, notices };
}

test.skipIf(!canMount)(
  "a log that was printed on a full disk reports its missing end, and is complete after space is freed",
  async () => {
    const directory = mkdtempSync("/tmp/krt-disk-");
    const state = join(directory, "state");
    const pods = join(state, "pods");
    // Only the files of the Pods are on the small disk, so that the cluster can record the end of the Run.
    mkdirSync(pods, { recursive: true });
    mountTmpfs(pods, 16 << 20);
    onTestFinished(() => {
      unmount(pods);
      rmSync(directory, { recursive: true });
    });
    const server = await ServerProcess.start(state);
    onTestFinished(() => server.end("stop"));

    const { artifactStore: _, ...spec } = bashRuntime().spec;
    await server.client.of(runtimes).create({ ...bashRuntime(), spec });
    const script = `touch ${directory}/started; until [ -e ${directory}/full ]; do sleep 0.05; done; seq ${lineCount}`;
    await server.client.of(runs).create(bashRun(ref.name, script));
    await expect.poll(() => existsSync(join(directory, "started")), { timeout: 60_000 }).toBe(true);

    const filler = join(pods, "filler");
    expect(() => writeFileSync(filler, Buffer.alloc(16 << 20))).toThrow("ENOSPC");
    writeFileSync(join(directory, "full"), "");
    await until(server.client, runs, ref, ({ status }) => status?.phase === "Succeeded", 60_000);
    expect((await readLog(server)).notices).toEqual([expect.stringContaining("later output may be missing")]);

    rmSync(filler);
    await expect.poll(() => readLog(server), { timeout: 60_000 }).toEqual({ lines: lineCount, notices: [] });
  },
);
