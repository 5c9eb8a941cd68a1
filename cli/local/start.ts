import type { Cluster, ClusterOptions } from "#local/cluster.ts";
import type { Logger } from "#system/ports.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { directoryError, isDiskFull } from "./directory-error.ts";

/**
 * Starts a cluster in this process, on a directory that exists.
 *
 * @throws CliError if another process has locked the directory, or the disk is full
 */
export async function startLocal(
  directory: string,
  storage: NonNullable<ClusterOptions["storage"]>,
  { clock, random, entry, invokedAs }: Environment,
  logger: Logger,
  archive?: ClusterOptions["archive"],
): Promise<Cluster> {
  // Loaded lazily, so that help and manifest errors appear quickly.
  const { startCluster } = await import("#local/cluster.ts");
  try {
    return await startCluster({ stateDirectory: directory, storage, entry, clock, random, logger, archive });
  } catch (error) {
    if (isDiskFull(error)) throw directoryError(directory, error);
    if (error instanceof Error && error.name === "SocketRootError") throw directoryError(directory, error);
    if (!(error instanceof Error && error.name === "StateInUseError")) throw error;
    throw new CliError(error.message, {
      advice: `Stop that cluster with \`${invokedAs} local down\`, or choose another directory with --state-dir.`,
      exitCode: exitCodes.failed,
      cause: error,
    });
  }
}
