/** `kruntimes github-step SCRIPT`: runs one step of a GitHub workflow. `launch.ts` creates the script. */
import { readFileSync, writeSync } from "node:fs";
import { formatCommand } from "../commands.ts";
import { environmentFlag, requestIn } from "../launch.ts";
import type { Environment } from "../secrets.ts";
import type { Output } from "./job.ts";
import { runTask } from "./task.ts";

/**
 * `process.stdout` would buffer without a limit. Blocking instead makes a step that prints too fast wait for the log.
 */
const write: Output = (stream, data) => {
  let rest = typeof data === "string" ? Buffer.from(data) : data;
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(stream === "stdout" ? 1 : 2, rest));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;

      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
};

/** @param env the environment of the Run, as the container's programs would see it */
export async function main([script = ""]: readonly string[], env: Environment): Promise<void> {
  if (script === environmentFlag) {
    write("stdout", (await import("./enter-step.ts")).commandsToEnterStep(env));
    process.exit(0);
  }

  const request = requestIn(readFileSync(script, "utf8"));
  if (request.version !== 1) {
    const message = `this Pod cannot run version ${request.version} of a step. Wait until the Runtime's Pods have been upgraded.`;
    write("stdout", formatCommand("error", message));
    process.exit(1);
  }

  const stop = new AbortController();
  for (const name of ["SIGTERM", "SIGINT"]) process.on(name, () => stop.abort());
  process.exit(await runTask(request, env, write, stop.signal));
}
