/**
 * `npm run bench:interpreter` measures a warm `runCode("1+1")` on a temporary local cluster. Its floors are the cheapest operation
 * over the same connection, and a bare Python process that evaluates a line from a pipe.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "#sdk/index.ts";
import { dataPython } from "#test/support/data-python.ts";
import { percentiles } from "./percentiles.ts";

async function measure(name: string, calls: number, call: () => Promise<unknown>): Promise<void> {
  const times: number[] = [];
  while (times.length <= calls) {
    const begun = performance.now();
    await call();
    times.push(performance.now() - begun);
  }
  // The first fifth warms up the JIT compilers.
  console.log(`| ${name} | ${times[0]?.toFixed(1)} | ${percentiles(times.slice(calls / 5))} |`);
}

await using cleanup = new AsyncDisposableStack();
const state = cleanup.use(await mkdtempDisposable(join(tmpdir(), "krt-bench-"))).path;
const krt = (...args: readonly string[]) => promisify(execFile)(process.execPath, ["bin/krt.mjs", ...args]);
await krt("local", "up", "--detach", "--runtimes", "python", "--state-dir", state);
cleanup.defer(async () => void (await krt("local", "down", "--state-dir", state)));
const cluster = cleanup.use(await connect({ kubeconfig: join(state, "kubeconfig") }));
const PATH = `${await dataPython()}:${process.env.PATH}`;
const session = cleanup.use(await cluster.openSession({ runtime: "python", env: { PATH } }));
await session.writeFile("plain/sitecustomize.py", "import sys; sys.modules['IPython'] = None");
await session.createContext({ name: "plain", env: { PYTHONPATH: "plain" } });
const bare = spawn("python3", ["-uc", "import sys\nfor line in sys.stdin: sys.stdout.write(str(eval(line)))"]);
cleanup.defer(() => void bare.kill());

const add = (context: string) => async () => {
  const { text } = await session.runCode("1+1", { context });
  if (text !== "2") throw new Error(`context ${context} returned ${text}`);
};

console.log("| | first call, ms | warm p50 / p95 / p99 / max, ms (target: p50 below 10) |\n| --- | --- | --- |");
await measure("Floor: eval over a pipe", 1000, () => {
  bare.stdin.write("1+1\n");
  return once(bare.stdout, "data");
});
await measure("Floor: a round trip to the agent", 1000, () => session.listContexts());
await measure("runCode with IPython", 1000, add("python"));
await measure("runCode without IPython, already started", 1000, add("plain"));
await measure("runCode in JavaScript", 1000, add("javascript"));
await measure("A Python process for each call", 50, () => session.exec(["python3", "-c", "print(1+1)"]));
