import type { Processes } from "#runtime/executor/proc-scan.ts";
import type { Account } from "./account.ts";

/**
 * Pauses the accounts that are not cleaning up, continues the rest of `pausedPids`, and returns the PIDs that are now
 * paused. Parents stop first and continue last, so that a shell with job control does not see its child as suspended.
 */
export function pauseOnly(
  accounts: readonly Account[],
  pausedPids: ReadonlySet<number>,
  processes: Pick<Processes, "signal">,
): ReadonlySet<number> {
  const members = accounts.flatMap((account) => (account.isCleaningUp ? [] : account.processes));
  const pids = new Set(members.map(({ pid }) => pid).sort((a, b) => a - b));
  // The signal is repeated, because a cancellation continues paused processes.
  for (const pid of pids) processes.signal(pid, "SIGSTOP");
  for (const pid of [...pausedPids].reverse()) if (!pids.has(pid)) processes.signal(pid, "SIGCONT");
  return pids;
}
