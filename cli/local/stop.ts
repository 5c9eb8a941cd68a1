import { writePrivate } from "#local/state/files.ts";
import { stateLayout } from "#local/state/layout.ts";
import { sleep } from "#system/ports.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";

/** How long a cluster has to stop its Pods and persist pending changes, in milliseconds. */
const shutdownTimeoutMs = 30_000;

const pollIntervalMs = 50;

/**
 * Stops the cluster in a state directory, and resolves when its process has exited. Returns false if no cluster is
 * running. It does not save the files of sessions.
 *
 * @throws CliError if the cluster's process ID is unknown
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

  // On a full disk, the cluster may stay up to protect its sessions, and SIGKILL then stops it.
  tryOrUndefined(() => writePrivate(stateLayout(directory).skipSaves, ""));
  for (const name of ["SIGTERM", "SIGKILL"] as const) {
    machine.signal(pid, name);
    const deadline = clock.monotonic() + shutdownTimeoutMs;
    while (clock.monotonic() < deadline) {
      // The lock is released shortly before the process exits.
      if (clusterOn(directory)?.pid !== pid && !machine.isAlive(pid)) return true;

      await sleep(clock, pollIntervalMs);
    }
  }

  throw new CliError(`process ${pid} did not exit after SIGTERM and SIGKILL`, { exitCode: exitCodes.platform });
}
