import { isNotFound } from "#kube/transport.ts";
import { createLogs, type LogItem, type RunLogOptions } from "#sdk/logs/logs.ts";
import { CliError } from "../errors.ts";
import type { ClusterContext } from "./context.ts";
import { logError } from "./log-errors.ts";

type Batches = AsyncIterable<readonly LogItem[]>;

/**
 * Reads the records of a Run's log in batches, oldest first.
 *
 * @throws CliError for failures that are specific to logs; other failures are thrown unchanged
 */
export async function readLog(
  name: string,
  options: RunLogOptions,
  { client, namespace, env }: ClusterContext,
  signal?: AbortSignal,
): Promise<Batches> {
  const onRepeatedFailure = ({ message }: Error) =>
    env.err.write(
      `krt: the log stream of Run ${name} was interrupted: ${message}; reconnecting to resume from the same position\n`,
    );
  const logs = createLogs({ transport: client.transport, clock: env.clock, random: env.random, onRepeatedFailure });
  const toCliError = (error: unknown) => logError(error, name, { namespace });
  const batches = await logs
    .getLogs(namespace, name, options)
    .batches(signal, "last")
    .catch((error: unknown) => {
      throw toCliError(error);
    });
  return explained(batches, toCliError);
}

async function* explained(batches: Batches, toCliError: (error: unknown) => unknown): Batches {
  try {
    yield* batches;
  } catch (error) {
    throw toCliError(error);
  }
}

/** Whether {@link readLog} has failed because there is no such Run. */
export const isMissing = (thrown: unknown): boolean => isNotFound(thrown instanceof CliError ? thrown.cause : thrown);
