import type { LogItem } from "#api/logs/api.ts";
import type { ClientContext } from "#sdk/context.ts";
import { readFunctionLog } from "#sdk/logs/function-log.ts";
import { replicaPrefixer } from "#sdk/logs/merge.ts";

/** Follows the merged log of the replicas of a Function. */
export async function* functionLog(name: string, context: ClientContext, signal: AbortSignal): AsyncGenerator<LogItem> {
  const withPrefix = replicaPrefixer();
  for await (const items of readFunctionLog(name, { follow: true, tailLines: 500 }, context, signal))
    yield* items.flatMap(withPrefix);
}
