import type { RunStatus } from "#api/kinds/run.ts";
import { parseTime } from "#util/time.ts";
import type { AttemptEvent } from "./events.ts";

/**
 * Returns the first event for a Run that the agent owns after a restart, or none if the Run is only Scheduled.
 * @param listed whether the executor's List includes (Run UID, attempt), either running or finished.
 * @param executorBootTime milliseconds since the epoch. The agent and the executor share their Pod's clock.
 */
export function resumption(run: RunStatus, listed: boolean, executorBootTime: number): AttemptEvent | undefined {
  const isServing = run.phase === "Ready" || run.phase === "Finalizing";
  if (run.phase !== "Running" && !isServing) return undefined;

  const claimed = parseTime(run.moveTime ?? run.startTime);
  const bootedBeforeClaim = claimed !== undefined && executorBootTime <= claimed;
  // A session or function is intact as long as the executor has not restarted, whether or not a program is running.
  if (isServing ? bootedBeforeClaim : listed) return { type: "RESUME", execution: "Known" };
  if (isServing) return { type: "RESUME", execution: "Lost" };
  return { type: "RESUME", execution: bootedBeforeClaim ? "NeverStarted" : "Lost" };
}
