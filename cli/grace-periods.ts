/** Enough to finish a line of output. */
export const defaultGracePeriodMs = 500;

const clusterCleanupMs = 5000;
const localShutdownMs = 30_000;

/** The commands that must stop or clean up something when they are interrupted. */
const gracePeriods: Readonly<Record<string, number>> = {
  run: clusterCleanupMs,
  map: clusterCleanupMs,
  "workflow exec": clusterCleanupMs,
  "workflow run": clusterCleanupMs,
  "session start": clusterCleanupMs,
  "session exec": clusterCleanupMs,
  "session shell": clusterCleanupMs,
  "session attach": clusterCleanupMs,
  "session cp": clusterCleanupMs,
  mcp: clusterCleanupMs,
  console: clusterCleanupMs,
  "local run": localShutdownMs,
  "local up": localShutdownMs,
};

/**
 * How long a command may continue after a signal before the process exits.
 *
 * @param path the words of the command, such as `session exec`
 */
export const gracePeriodOf = (path: string): number => gracePeriods[path] ?? defaultGracePeriodMs;
