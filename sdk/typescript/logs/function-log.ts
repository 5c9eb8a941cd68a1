/** Merges the logs of the replicas of a Function. */
import { EventEmitter, on } from "node:events";
import { hasEmptyLog } from "#api/functions/past-replicas.ts";
import { replicaSelector } from "#api/functions/replicas.ts";
import type { LogItem } from "#api/logs/api.ts";
import { functions, runs } from "#api/resources.ts";
import { loadPastReplicas } from "#clients/past-replicas.ts";
import { createInformer } from "#kube/informer.ts";
import { StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { findFunction, functionDeleted, ifVisible } from "#sdk/functions/manage.ts";
import { isReplicaNamed, listReplicas } from "#sdk/functions/replicas.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { Semaphore } from "#util/semaphore.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { isNoAgent, type SharedWait } from "./await-agent.ts";
import { allRecords, concurrentReads, newestRecords, type ReplicaLogs } from "./function-history.ts";
import { createLogs, fromStart, type RunLogOptions } from "./logs.ts";
import type { ReplicaLogItem } from "./merge.ts";

type Batch = readonly ReplicaLogItem[];

/** Whether a Function has this name. A user who cannot read Functions recognizes one by its replicas. */
export async function isFunctionName(
  name: string,
  scope: Pick<ClientContext, "client" | "namespace">,
): Promise<boolean> {
  if ((await findFunction(name, scope)) !== undefined) return true;
  // A longer name is not a valid label value.
  return name.length <= 63 && Boolean((await ifVisible(listReplicas(name, scope)))?.length);
}

/**
 * Yields the existing records of all replicas in the order of their times. With `follow`, it then yields the new
 * records of these replicas and their replacements, until the Function is deleted or the signal is aborted.
 *
 * @throws StatusError 404 if there is no such Function
 */
export async function* readFunctionLog(
  name: string,
  options: RunLogOptions,
  context: ClientContext & SharedWait,
  signal?: AbortSignal,
): AsyncGenerator<Batch> {
  const { client, namespace, clock, timedOutRuntimes = new Set<string>() } = context;
  const logs = createLogs({ ...context, transport: client.transport, timedOutRuntimes });
  const { current, past } = await replicasWithLogs(name, options, context, signal);
  /** The position after the records that were read, or null if the rest of the log is unavailable. */
  const cursors = new Map<string, string | null>();
  const pastNames = new Set(past.map((replica) => replica.name));
  /** A store can have removed the logs of thousands of replicas, so they share one notice. */
  const lost = new Set<string>();
  /** A missing agent does not mean that older logs are lost, because they can be in another store. */
  const withoutAgent = new Set<string>();
  const notices: ReplicaLogItem[] = [];

  /** One replica's log can disappear with its Run or its Pod. That must not end the logs of the others. */
  async function* tolerant(replica: string, batches: AsyncIterable<readonly LogItem[]>): AsyncGenerator<Batch> {
    try {
      for await (const items of batches) yield items.map((item) => ({ ...item, replica }));
    } catch (error) {
      if (!(error instanceof StatusError) || error.code < 404 || error.code === 429) throw error;
      if (isNoAgent(error)) withoutAgent.add(replica);

      cursors.set(replica, null);
      if (error.code === 404) return;

      const notice = {
        replica,
        attempt: 1,
        time: timestamp(clock.now()),
        stream: "system",
        message: error.message,
      } as const;
      if (pastNames.has(replica)) {
        lost.add(replica);
        notices.push(notice);
      } else yield [notice];
    }
  }

  const requests = new Semaphore(concurrentReads);
  async function* existing(replica: string): AsyncGenerator<readonly LogItem[]> {
    for (let { cursor } = options; ; ) {
      const request = logs.getLogs(namespace, replica, { ...options, cursor }).do(signal);
      const page = await requests.run(request.snapshot, signal ?? new AbortController().signal);
      cursors.set(replica, page.cursor);
      if (page.items.length > 0) yield page.items;
      if (page.items.length === 0 || cursor === undefined) return;

      cursor = page.cursor;
    }
  }

  const history: ReplicaLogs = {
    current,
    past,
    read: (replica) => tolerant(replica, existing(replica)),
    isUnavailable: (replica) => cursors.get(replica) === null && !withoutAgent.has(replica),
    onSkipped(replicas) {
      for (const replica of replicas) lost.add(replica.name);
    },
  };
  if (options.cursor !== undefined) yield* allRecords(history);
  else yield await newestRecords(history, options.tailLines ?? 100);

  const [notice] = notices;
  if (notice !== undefined) {
    const which = lost.size === 1 ? "log of 1 earlier replica is" : `logs of ${lost.size} earlier replicas are`;
    yield [{ ...notice, message: `the ${which} not available: ${notice.message}` }];
  }

  if (!options.follow) return;

  yield* followReplicas(name, context, signal, (replica, stop) =>
    tolerant(
      replica,
      (async function* () {
        const cursor = cursors.get(replica);
        if (cursor === null) return;

        yield* await logs
          .getLogs(namespace, replica, { ...options, cursor: cursor ?? fromStart })
          .batches(stop, "last");
      })(),
    ),
  );
}

/** @throws StatusError 404 if there is no such Function */
async function replicasWithLogs(
  name: string,
  { sinceTime }: RunLogOptions,
  context: ClientContext,
  signal: AbortSignal | undefined,
): Promise<Pick<ReplicaLogs, "current" | "past">> {
  const { client, namespace } = context;
  // A replica is recorded before it is deleted, so reading the Runs first misses none.
  const replicas = await listReplicas(name, context);
  const found = await (replicas.length === 0
    ? client.of(functions).get({ name, namespace })
    : findFunction(name, context));
  const records = (found && (await ifVisible(loadPastReplicas(client, found, { signal })))) ?? [];
  const past = new Map(records.map((record) => [record.name, record]));
  for (const { metadata } of replicas) past.delete(metadata.name);
  return {
    current: replicas.filter((run) => !hasEmptyLog(run)).map(({ metadata }) => metadata.name),
    past: [...past.values()].filter(({ endTime }) => (parseTime(endTime) ?? 0) >= (parseTime(sinceTime) ?? 0)),
  };
}

/**
 * Reads the log of each replica that exists or appears. Each log is read only as fast as the caller takes the batches.
 */
async function* followReplicas(
  name: string,
  context: ClientContext,
  signal: AbortSignal | undefined,
  open: (replica: string, stop: AbortSignal) => AsyncGenerator<Batch>,
): AsyncGenerator<Batch> {
  const abortController = new AbortController();
  const stop = AbortSignal.any([abortController.signal, ...(signal ? [signal] : [])]);
  if (stop.aborted) return;

  const events = new EventEmitter<{
    next: [log?: AsyncGenerator<Batch>, result?: IteratorResult<Batch>];
    error: [unknown];
  }>();
  const arrivals = on(events, "next", { signal: stop });
  const fail = (error: unknown) => void (stop.aborted || events.emit("error", error));
  const pull = (log: AsyncGenerator<Batch>) => void log.next().then((result) => events.emit("next", log, result), fail);
  let reading = 0;
  let isDeleted = false;

  const informer = createInformer(context.client, runs, {
    ...context,
    logger: silentLogger,
    labelSelector: replicaSelector(name),
  });
  informer.onChange((old, run) => {
    if (old !== undefined || run === undefined || !isReplicaNamed(run, name) || hasEmptyLog(run)) return;

    reading++;
    pull(open(run.metadata.name, stop));
  });
  informer.start(stop);
  findFunction(name, context)
    .then(async (found) => {
      if (found === undefined) return;

      await functionDeleted(found, context, stop);
      isDeleted = true;
      events.emit("next");
    })
    .catch(fail);
  try {
    for await (const [log, result] of arrivals) {
      if (result?.done) reading--;
      else if (result !== undefined) {
        yield result.value;
        pull(log);
      }

      if (isDeleted && reading === 0) return;
    }
  } catch (error) {
    if (!stop.aborted) throw error;
  } finally {
    abortController.abort();
    await informer.stopped();
  }
}
