import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Queries the inspector and then closes it, because the programs in a Pod share its port. */
const program = `
  const find = () => fetch("http://127.0.0.1:9229/json").then((answer) => answer.json(), () => timers.promises.setTimeout(50).then(find));
  find().then(async ([{ webSocketDebuggerUrl }]) => {
    const socket = new WebSocket(webSocketDebuggerUrl);
    const ask = (method, params) => {
      socket.send(JSON.stringify({ id: 1, method, params }));
      return events.once(socket, "message").then(([{ data }]) => JSON.parse(data).result);
    };
    await events.once(socket, "open");
    await ask("HeapProfiler.collectGarbage");
    process.stdout.write(String((await ask("Runtime.getHeapUsage")).usedSize));
    await ask("Runtime.evaluate", { expression: "void setImmediate(process.getBuiltinModule('inspector').close)" });
  });`;

/**
 * Forces a full garbage collection in a Node process in a Pod on this machine.
 * @returns the heap bytes still in use
 */
export async function collectGarbage(pid: number): Promise<number> {
  process.kill(pid, "SIGUSR1");
  const inItsNetwork = ["--target", String(pid), "--net", process.execPath, "-e", program];
  return Number((await promisify(execFile)("nsenter", inItsNetwork, { timeout: 60_000 })).stdout);
}
