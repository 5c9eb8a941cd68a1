/**
 * Measures calls to an empty handler through the gateway and agent of a local cluster. The same run
 * measures two baselines, a bare HTTP handler and a new interpreter per call. All calls use persistent HTTPS connections.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Pool } from "undici";
import { callPath, gatewayAddress } from "#api/gateway-api.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { functions, runs } from "#api/resources.ts";
import { configMaps } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { percentile, percentiles } from "../percentiles.ts";

const namespace = "default";
const handlers = {
  python: { inlinePath: "main.py", inline: "def handle(event): pass\n" },
  node: { inlinePath: "main.mjs", inline: "export const handle = () => null;\n" },
  bash: { inlinePath: "main.sh", inline: "handle() { :; }\n" },
};

type Target = Record<"url" | "path" | "ca" | "token", string>;

/** Makes back-to-back calls on the given number of connections. Times are in milliseconds. */
async function measure({ url, path, ca, token }: Target, calls: number, connections: number) {
  const pool = new Pool(url, { connections, pipelining: 1, connect: { ca } });
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const run = async (left: number): Promise<number[]> => {
    const times: number[] = [];
    const one = async () => {
      while (left-- > 0) {
        const begun = performance.now();
        const answer = await pool.request({ method: "POST", path, headers, body: "{}" });
        await answer.body.dump();
        if (answer.statusCode !== 200) throw new Error(`${path} answered ${answer.statusCode}`);
        times.push(performance.now() - begun);
      }
    };
    await Promise.all(Array.from({ length: connections }, one));
    return times;
  };
  await run(Math.ceil(calls / 4)); // warm up the JIT compiler
  const begun = performance.now();
  const times = await run(calls);
  const rate = (calls / (performance.now() - begun)) * 1000;
  await pool.close();
  return { times, rate };
}

/** Creates a Function for each handler, and a plain function Run for the Python handler. */
async function deploy(client: Client): Promise<void> {
  const specOf = (source: RunSpec["source"] & object): RunSpec => ({
    runtime: "python",
    source,
    mode: { function: { handler: "main.handle", parallelism: 2 } },
  });
  await client.of(runs).create({ metadata: { namespace, name: "plain" }, spec: specOf(handlers.python) });
  for (const [name, source] of Object.entries(handlers)) {
    await client.of(functions).create({ metadata: { namespace, name }, spec: { template: { spec: specOf(source) } } });
  }
}

/** Compares a Function with a plain function Run in short alternating rounds, so that a change in load affects both. */
async function compare(plain: Target, replicated: Target): Promise<void> {
  const [latencies, rates]: [number[], number[]] = [[], []];
  const both = async (target: Target) => ({
    latency: percentile((await measure(target, 80, 1)).times, 0.5),
    rate: (await measure(target, 240, 8)).rate,
  });
  for (let round = 0; round < 61; round++) {
    const before = round % 2 === 0 ? await both(plain) : undefined;
    const result = await both(replicated);
    const baseline = before ?? (await both(plain));
    latencies.push(result.latency / baseline.latency);
    rates.push(result.rate / baseline.rate);
  }
  const percent = (ratios: readonly number[]) => `${Math.round(percentile(ratios, 0.5) * 100)}%`;
  console.log(`\nA Function has ${percent(rates)} of the rate of a plain function Run (target: at least 90%).`);
  console.log(`It has ${percent(latencies)} of the median latency (target: at most 110%).`);
}

export async function measureWarmCalls(): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const state = cleanup.use(await mkdtempDisposable(join(tmpdir(), "krt-bench-"))).path;
  const kubeconfig = join(state, "kubeconfig");
  const krt = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, ["bin/krt.mjs", ...args], {
      env: { ...process.env, KUBECONFIG: kubeconfig },
    });
  await krt("local", "up", "--detach", "--runtimes", "python", "--state-dir", state);
  cleanup.defer(async () => void (await krt("local", "down", "--state-dir", state)));
  const { client } = cleanup.adopt(openConnection({ kubeconfig }, currentSearchContext()), (open) => open.close());
  await deploy(client);
  const { data } = await client.of(configMaps).get(gatewayAddress);
  const ca = await readFile(join(state, "tls.crt"), "utf8");
  const token = (await readFile(join(state, "token"), "utf8")).trim();
  const args = ["scripts/bench/functions/bare.ts", join(state, "tls.crt"), join(state, "tls.key")];
  const bare = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  cleanup.defer(() => void bare.kill());
  const [address] = await once(bare.stdout, "data");

  const baseline = (path: string): Target => ({ url: String(address).trim(), path, ca, token });
  const calling = (name: string): Target => ({ url: data?.url ?? "", path: callPath(namespace, name), ca, token });
  // A call waits for a Function's replica, but not for a plain Run, so the Run is measured last.
  const rows: readonly (readonly [name: string, target: Target, calls: number])[] = [
    ["bare handler", baseline("/bare"), 5000],
    ["Python Function", calling("python"), 5000],
    ["Node Function", calling("node"), 5000],
    ["bash Function", calling("bash"), 500],
    ["Python function Run", calling("plain"), 5000],
    ["Python process per call", baseline("/process"), 100],
  ];
  console.log("| | p50 / p95 / p99 / max ms, one caller | calls/s, eight callers |\n| --- | --- | --- |");
  for (const [name, target, count] of rows) {
    const alone = await measure(target, count, 1);
    const together = await measure(target, count, 8);
    console.log(`| ${name} | ${percentiles(alone.times)} | ${Math.round(together.rate)} |`);
  }
  await compare(calling("plain"), calling("python"));
}
