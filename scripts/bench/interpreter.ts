/**
 * `npm run bench -- interpreter` measures a warm `runCode("1+1")` on a temporary local cluster. Its floors are the
 * cheapest operation over the same connection, and a bare Python process that evaluates a line from a pipe.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "#sdk/index.ts";
import { dataPython } from "#test/support/data-python.ts";
import { startLocalCluster } from "./setup.ts";
import type { Table } from "./table.ts";
import { repeat, timed } from "./timing.ts";

export async function measure(table: Table, cleanup: AsyncDisposableStack): Promise<void> {
  const { kubeconfig } = await startLocalCluster(cleanup, "--runtimes", "python");
  const cluster = cleanup.use(await connect({ kubeconfig }));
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

  async function record(name: string, calls: number, call: () => Promise<unknown>, budget?: string): Promise<void> {
    const times = await repeat(calls + 1, 1, () => timed(call));
    table.add(`${name}, first call, ms`, times[0] ?? Number.NaN);
    // The first fifth warms up the JIT compilers.
    table.addTimes(`${name}, warm`, times.slice(calls / 5), { budget });
  }

  await record("Floor: eval over a pipe", 1000, () => {
    bare.stdin.write("1+1\n");
    return once(bare.stdout, "data");
  });
  await record("Floor: a round trip to the agent", 1000, () => session.listContexts());
  await record("runCode with IPython", 1000, add("python"), "10 ms");
  await record("runCode without IPython, already started", 1000, add("plain"), "10 ms");
  await record("runCode in JavaScript", 1000, add("javascript"), "10 ms");
  await record("A Python process for each call", 50, () => session.exec(["python3", "-c", "print(1+1)"]));
}
