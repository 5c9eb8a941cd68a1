/**
 * Measures sessions under the benchmark load of kubernetes-sigs/agent-sandbox: a burst, then random arrivals that stay for a
 * while.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { drainRun, hasEnded } from "#sdk/runs/runs.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { until } from "#test/integration/support/until.ts";
import { largestMemory } from "../cpu.ts";
import { follower, poolOf, type Sighting, timesTo } from "../pool.ts";
import type { Site } from "../site.ts";
import type { Table } from "../table.ts";
import { median, percentile, repeat, timed } from "../timing.ts";
import { floorOf } from "./runs.ts";

export async function sessions(site: Site, table: Table, repeats: number): Promise<void> {
  await using _ = await poolOf(site, "sessions", 160);
  using all = await follower(site, runs);
  const open = () => all.create({ runtime: "sessions", mode: { session: {} } }, "Ready");
  const close = async (seen: Sighting<Run>[]) => {
    const { metadata } = await drainRun(seen[0]?.object.metadata.name ?? "", site);
    await until(site.client, runs, { name: metadata.name, namespace: site.namespace }, hasEnded, 120_000);
    return seen;
  };
  const report = (what: string, opened: Sighting<Run>[][], shares: Record<string, number>, budget?: string) => {
    for (const [name, share] of Object.entries(shares))
      table.add(`session Ready, ${what}, ${name} ms`, percentile(timesTo("Ready", opened), share), { budget });
  };
  for (let n = 0; n < repeats; n++) {
    const burst = await repeat(300, 300, open);
    report("300 at once", burst, { p50: 0.5, p95: 0.95, all: 1 });
    await repeat(300, 10, () => close(burst.pop() ?? []));
    const staying: Promise<Sighting<Run>[]>[] = [];
    while (staying.length < 50) {
      await setTimeout(-200 * Math.log(1 - random.next()));
      staying.push(
        open()
          .then((seen) => setTimeout(2000, seen))
          .then(close),
      );
    }
    report("5 a second at random that stay 2 s", await Promise.all(staying), { p50: 0.5, p95: 0.95 });
    report("alone", await repeat(30, 1, () => setTimeout(30).then(open).then(close)), { p50: 0.5 }, "60 ms");
    await inSession(site, table);
  }
}

/** Measures a client that opens a session and runs `true` in it. The floor is the four writes of a Run without any components. */
export async function firstCommand(site: Site, table: Table, repeats: number): Promise<void> {
  await using _ = await poolOf(site, "first-command", 8);
  using all = await follower(site, runs);
  const bare = floorOf(site, await all.create({ runtime: "first-command", mode: { task: { args: ["true"] } } }));
  all[Symbol.dispose]();
  const one = async () => {
    await setTimeout(100);
    const begun = performance.now();
    await using session = await openSession({ runtime: "first-command" }, { ...site, clock, random });
    await session.exec(["true"]);
    return performance.now() - begun;
  };
  await repeat(100, 1, one);
  for (let n = 0; n < repeats; n++) {
    const floor = median(await repeat(30, 1, () => timed(bare.replay)));
    table.add("open a session and run a command, p50 ms", median(await repeat(30, 1, one)), { floor, budget: "60 ms" });
  }
}

async function inSession(site: Site, table: Table): Promise<void> {
  await using session = await openSession({ runtime: "sessions" }, { ...site, clock, random });
  const firstBytes = await repeat(300, 1, async () => {
    const begun = performance.now();
    const { output, result } = session.spawn(["echo"]);
    let ms = 0;
    for await (const _ of output) ms ||= performance.now() - begun;
    return result.then(() => ms);
  });
  // Measure from a small process, because this process is now large and forks slowly.
  const starts = `const t = []; for (let n = 0; n < 101; n++) { const b = performance.now(); child_process.spawnSync("echo"); t.push(performance.now() - b); } t.sort((a, b) => a - b)[50] + ""`;
  const floor = Number(await once(spawn(process.execPath, ["-p", starts]).stdout, "data"));
  table.add("command in a session to its first byte, p50 ms", median(firstBytes), {
    floor,
    budget: "floor + 15 ms; locally + 5",
  });

  const memory = () => largestMemory(site.nameOf).get("agent") ?? 0;
  const before = memory();
  let most = before;
  const looking = setInterval(() => {
    most = Math.max(most, memory());
  }, 200);
  const piece = Buffer.alloc(1024 * 1024, "x");
  const ms = await timed(async () => {
    await session.writeFile(
      "large",
      (async function* () {
        for (let n = 0; n < 64; n++) yield piece;
      })(),
    );
    for await (const _ of session.readStream("large"));
  }).finally(() => clearInterval(looking));
  table.add("64 MiB into a session and back, MiB/s", 128_000 / ms);
  table.add("64 MiB into a session and back, MB more in the agent", most - before);
}
