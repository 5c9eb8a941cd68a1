/** `kruntimes github-step SCRIPT`: runs one step of a GitHub workflow. `launch.ts` creates the script. */
import { readFileSync } from "node:fs";
import { formatCommand } from "../commands.ts";
import { requestIn } from "../launch.ts";
import type { Environment } from "../secrets.ts";
import type { Output } from "./job.ts";
import { runTask } from "./task.ts";

/** On Linux, these writes are synchronous, so a slow log also slows the step down instead of filling the memory. */
const write: Output = (stream, data) => {
  if (data.length > 0) process[stream].write(data);
};

/** @param env the environment of the Run, as the container's programs would see it */
export async function main([script = ""]: readonly string[], env: Environment): Promise<void> {
  const request = requestIn(readFileSync(script, "utf8"));
  if (request.version !== 1) {
    const message = `this Pod cannot run version ${request.version} of a step. Wait until the Runtime's Pods have been upgraded.`;
    write("stdout", formatCommand("error", message));
    process.exit(1);
  }
  const stop = new AbortController();
  for (const name of ["SIGTERM", "SIGINT"]) process.on(name, () => stop.abort());
  process.exitCode = await runTask(request, env, write, stop.signal);
}
