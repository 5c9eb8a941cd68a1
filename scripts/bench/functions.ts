/**
 * `npm run bench:functions` measures calls to an empty handler through the gateway and agent of a local cluster. The same run
 * measures two baselines, a bare HTTP handler and a new interpreter per call. All calls use persistent HTTPS connections.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Pool } from "undici";
import { gatewayAddress } from "#api/gateway-api.ts";
import { configMaps } from "#kube/builtin.ts";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { percentiles } from "./percentiles.ts";

const directory = await mkdtemp(join(tmpdir(), "krt-bench-"));
const state = join(directory, "state");
await mkdir(state);
const krt = async (...args: readonly string[]) => {
  const options = { env: { ...process.env, KUBECONFIG: join(state, "kubeconfig") } };
  return promisify(execFile)(process.execPath, ["bin/krt.mjs", ...args], options);
};

/** Makes back-to-back calls on the given number of connections. Times are in milliseconds. */
async function measure(
  { url, path, ca, token }: Record<"url" | "path" | "ca" | "token", string>,
  calls: number,
  connections: number,
) {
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

const bare = { child: undefined as ReturnType<typeof spawn> | undefined };
try {
  await krt("local", "up", "--detach", "--runtimes", "bash,python", "--state-dir", state);
  await writeFile(join(directory, "python.py"), "def handle(event): pass\n");
  await writeFile(join(directory, "node.mjs"), "export const handle = () => null;\n");
  await writeFile(join(directory, "bash.sh"), "handle() { :; }\n");
  for (const file of ["python.py", "node.mjs", "bash.sh"]) {
    await krt("function", "deploy", join(directory, file), "--runtime", "python", "--parallelism", "2");
  }
  const connection = openConnection({ kubeconfig: join(state, "kubeconfig") }, currentSearchContext());
  const { data } = await connection.client.of(configMaps).get(gatewayAddress);
  await connection.close();
  const [ca, token] = await Promise.all(["tls.crt", "token"].map((name) => readFile(join(state, name), "utf8")));
  const child = spawn(
    process.execPath,
    ["scripts/bench/functions/bare.ts", join(state, "tls.crt"), join(state, "tls.key")],
    {
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  bare.child = child;
  const [address] = await once(child.stdout, "data");

  const calls = (name: string) => `/v1/namespaces/default/functions/${name}/call`;
  const rows: readonly (readonly [name: string, url: string, path: string, calls: number])[] = [
    ["bare handler", String(address).trim(), "/bare", 5000],
    ["Python function", data?.url ?? "", calls("python"), 5000],
    ["Node function", data?.url ?? "", calls("node"), 5000],
    ["bash function", data?.url ?? "", calls("bash"), 500],
    ["Python process per call", String(address).trim(), "/process", 100],
  ];
  console.log("| | p50 / p95 / p99 / max ms, one caller | calls/s, eight callers |\n| --- | --- | --- |");
  for (const [name, url, path, count] of rows) {
    const alone = await measure({ url, path, ca: ca ?? "", token: token?.trim() ?? "" }, count, 1);
    const together = await measure({ url, path, ca: ca ?? "", token: token?.trim() ?? "" }, count, 8);
    console.log(`| ${name} | ${percentiles(alone.times)} | ${Math.round(together.rate)} |`);
  }
} finally {
  bare.child?.kill();
  await krt("local", "down", "--state-dir", state).catch(() => {});
  await rm(directory, { recursive: true, force: true });
}
