import { resolve } from "node:path";
import { killAll } from "#runtime/executor/kill.ts";
import { systemProcesses } from "#runtime/executor/proc-scan.ts";
import { ProcessTags } from "#runtime/executor/tags.ts";
import { systemClock } from "#system/clock.ts";
import type { Clock } from "#system/ports.ts";

/**
 * Kills all processes that the executor on this socket started, and resolves with their number once they have exited.
 * In a Pod, the container's exit does this. A local node has no containers, so it calls this function after an executor
 * has exited.
 */
export function killExecutorProcesses(socketPath: string, clock: Clock = systemClock): Promise<number> {
  const executor = resolve(socketPath);
  const processes = new ProcessTags(executor).identify(systemProcesses);
  return killAll({ owns: (marks) => marks.executor === executor }, { due: 0 }, { clock, processes });
}
