import type { Run } from "#api/kinds/run.ts";
import type { LogItem } from "#api/logs/api.ts";
import { runs } from "#api/resources.ts";
import { artifactsOfRun } from "#sdk/artifacts/artifact-refs.ts";
import type { ExecutionKind, LogOptions } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { SharedWait } from "#sdk/logs/await-agent.ts";
import { flatten } from "#sdk/logs/flatten.ts";
import { createLogs, fromStart, type RunLogOptions } from "#sdk/logs/logs.ts";
import { cancelRun, hasRunEnded } from "./runs.ts";

/** The handle operations for Runs. */
export const runExecutionKind: ExecutionKind<Run> = {
  resource: runs,
  hasEnded: hasRunEnded,
  cancel: cancelRun,
  artifacts: artifactsOfRun,
  logs: readRunLog,
};

/** Yields a Run's log records, starting with its first attempt. */
export function readRunLog(
  name: string,
  context: ClientContext & SharedWait,
  options: LogOptions = {},
): AsyncIterable<LogItem> {
  async function* batches() {
    yield* await openRunLog(name, context, options);
  }

  return flatten(batches(), options.follow === false ? undefined : options.signal);
}

/** Requests the beginning of a Run's log now, and the rest as it is read. */
export function openRunLog(
  name: string,
  { client, namespace, clock, random, timedOutRuntimes }: ClientContext & SharedWait,
  { follow = true, signal, retryOpen }: LogOptions & Pick<RunLogOptions, "retryOpen">,
): Promise<AsyncIterable<readonly LogItem[]>> {
  const logs = createLogs({ transport: client.transport, clock, random, timedOutRuntimes });
  return logs.getLogs(namespace, name, { follow, cursor: fromStart, retryOpen }).batches(signal);
}
