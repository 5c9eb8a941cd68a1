/** Reads the existing logs of a Function's replicas, of which there can be thousands, with few requests at a time. */
import type { PastReplica } from "#api/functions/past-replicas.ts";
import { parseTime } from "#util/time.ts";
import { mergeByTime, type ReplicaLogItem } from "./merge.ts";

type Batch = readonly ReplicaLogItem[];

export interface ReplicaLogs {
  /** The names of the replicas that still exist. */
  readonly current: readonly string[];
  readonly past: readonly PastReplica[];
  read(replica: string): AsyncGenerator<Batch>;
}

/** The log API allows each user 16 snapshots at a time. */
export const concurrentReads = 8;

const msOf = (time: string | undefined): number => parseTime(time) ?? 0;

/** Yields all records in the order of their times. */
export function allRecords({ current, past, read }: ReplicaLogs): AsyncGenerator<Batch> {
  // Replicas that ran one after the other are read one after the other, so only overlapping logs are open together.
  const sequences: PastReplica[][] = [];
  for (const replica of past.toSorted((a, b) => msOf(a.startTime) - msOf(b.startTime))) {
    const sequence = sequences.find((earlier) => msOf(earlier.at(-1)?.endTime) <= msOf(replica.startTime));
    if (sequence === undefined) sequences.push([replica]);
    else sequence.push(replica);
  }
  async function* concatenate(sequence: readonly PastReplica[]): AsyncGenerator<Batch> {
    for (const { name } of sequence) yield* read(name);
  }
  return mergeByTime([...sequences.map(concatenate), ...current.map(read)]);
}

/** Returns the newest records. It stops at the first replica that ended before all of them. */
export async function newestRecords({ current, past, read }: ReplicaLogs, count: number): Promise<Batch> {
  let newest: Batch = [];
  async function add(replicas: readonly string[]): Promise<void> {
    const known = (async function* () {
      yield newest;
    })();
    newest = (await Array.fromAsync(mergeByTime([...replicas.map(read), known]))).flat().slice(-count);
  }
  await add(current);
  const unread = past.toSorted((a, b) => msOf(a.endTime) - msOf(b.endTime));
  while (unread.length > 0 && (newest.length < count || msOf(newest[0]?.time) <= msOf(unread.at(-1)?.endTime))) {
    await add(unread.splice(-concurrentReads).map(({ name }) => name));
  }
  return newest;
}
