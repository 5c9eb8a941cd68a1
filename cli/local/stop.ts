import { sleep } from "#kube/ports.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";

/** How long a cluster has to end its Pods and store what is pending, in milliseconds. */
const patienceMs = 30_000;

const lookMs = 50;

/**
 * Ends the cluster of a state directory; false when none runs. Its processes are gone when it resolves.
 *
 * @throws CliError when it is not known which process to end
 */
export async function stopLocal(directory: string, { clock, machine }: Environment): Promise<boolean> {
  const running = clusterOn(directory);
  if (running === undefined) return false;
  const { pid } = running;
  if (pid === "unknown") {
    throw new CliError(`${directory} is locked by an unknown process`, {
      advice: `Find the process with \`fuser ${directory}/lock\`, and stop it.`,
      exitCode: exitCodes.platform,
    });
  }
  for (const name of ["SIGTERM", "SIGKILL"] as const) {
    machine.signal(pid, name);
    const deadline = clock.monotonic() + patienceMs;
    while (clock.monotonic() < deadline) {
      // The directory is free before the process has quite gone.
      if (clusterOn(directory)?.pid !== pid && !machine.isAlive(pid)) return true;
      await sleep(clock, lookMs);
    }
  }
  throw new CliError(`process ${pid} did not exit after SIGTERM and SIGKILL`, { exitCode: exitCodes.platform });
}
