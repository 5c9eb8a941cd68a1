import { RecordLine } from "#api/logs/record-line.ts";
import { afterEnds, beforeBegin, beginOf, endsWith, nothingDelivered, type StreamEnds } from "#api/logs/repeats.ts";
import { type LogPosition, type PodPosition, podKey } from "./cursor.ts";
import type { AgentLog, LogLine } from "./ports.ts";
import { positionIn, type Segment } from "./segments.ts";

/** A record, and the log position after delivering it. */
export interface Entry {
  readonly record: RecordLine;
  /** The part of the record that was not delivered before, or undefined if it is a duplicate. */
  readonly fresh: RecordLine | undefined;
  readonly logPosition: LogPosition;
  /** For a group of records, the position before their line. */
  readonly before?: LogPosition;
}

/**
 * Short records grow many times larger when they are sent, and a batch stays in memory until its reader has consumed
 * it.
 */
const batchEntries = 256;

/**
 * Reads the records of a segment in batches, from a position to the current end of the log or to the end of the
 * segment. Returns the position that it reached.
 * @param how.oldestMs the earliest possible time of a record in the segment, in milliseconds since the epoch
 * @param how.grouped return records that share a line as one entry, unless some of them were already delivered
 */
export async function* readSegment(
  log: AgentLog,
  run: string,
  segment: Segment,
  start: LogPosition,
  { oldestMs, grouped }: { readonly oldestMs: number; readonly grouped: boolean },
): AsyncGenerator<readonly Entry[], LogPosition> {
  const pod = podKey(log.podUid);
  const position = positionIn(log.podUid, start);
  const from = Math.max(start.attempt, segment.from);
  let {
    attempt,
    seq,
    ends = nothingDelivered,
  }: LogPosition = from === start.attempt ? start : { attempt: from, seq: 0 };
  let reached = position;
  // The position belongs to the other copy of the log (the Pod's or the stored copy), so locate it by record numbers.
  const isFromOtherCopy = position === undefined && start.at !== undefined;
  let lastSeenSeq = isFromOtherCopy ? 0 : (start.skipped ?? seq);
  let isSeeking = lastSeenSeq < seq;
  const logPosition = (): LogPosition =>
    logPositionOf(attempt, seq, ends, reached === undefined ? undefined : { pod, position: reached });

  /** Returns the records of a line as a group, if they can be delivered as one entry. */
  function freshGroupOf(line: LogLine): RecordLine | undefined {
    const group = grouped && !isSeeking ? RecordLine.readGroup(line.text) : undefined;
    return group?.attempt === attempt && attempt <= segment.to && isWhollyFresh(group, ends) ? group : undefined;
  }

  function readGroup(line: LogLine, group: RecordLine): Entry {
    reached = line.begin ?? reached;
    const before = logPosition();
    reached = line.end;
    seq = group.seq;
    ends = endsWith(group, ends);
    return { record: group, fresh: group, logPosition: logPosition(), before };
  }

  function appendRecords(entries: Entry[], line: LogLine, records: readonly RecordLine[]): void {
    reached = line.begin ?? reached;
    for (const [index, record] of records.entries()) {
      // Resuming within a line rereads the whole line, and `ends` shows what was already delivered.
      if (index === records.length - 1) reached = line.end;
      if (record.attempt < from) continue;

      isSeeking &&= record.attempt === from && record.seq > lastSeenSeq && record.seq <= seq;
      // The records to skip may never arrive, and a restarted agent counts from 1 again, beginning with a notice.
      isSeeking &&= !(start.skipped !== undefined && record.seq === 1 && record.stream === "system");
      lastSeenSeq = record.seq;
      if (isSeeking) continue;
      if (record.attempt !== attempt) ends = nothingDelivered;

      ({ attempt, seq } = record);
      const fresh = freshOf(record, ends);
      ends = endsWith(record, ends);
      entries.push({ record, fresh, logPosition: logPosition() });
    }
  }

  for await (const { lines, end } of log.forwards(run, position, oldestMs)) {
    const entries: Entry[] = [];
    let isPastSegment = false;
    for (const line of lines) {
      if (entries.length >= batchEntries) yield entries.splice(0);

      const group = freshGroupOf(line);
      if (group !== undefined) {
        entries.push(readGroup(line, group));
        continue;
      }

      const records = RecordLine.read(line.text);
      isPastSegment = (records[0]?.attempt ?? 0) > segment.to;
      if (isPastSegment) break;

      appendRecords(entries, line, records);
      // The rest of the Pod's log belongs to other Runs.
      isPastSegment = records.some((record) => isEndOf(segment, record));
      if (isPastSegment) break;
    }

    if (entries.length > 0) yield entries;
    if (isPastSegment) break;

    reached = end ?? reached;
  }

  return isSeeking ? { ...logPosition(), skipped: lastSeenSeq } : logPosition();
}

const isEndOf = ({ hasEndMarker, to }: Segment, { last, attempt }: RecordLine): boolean =>
  Boolean(hasEndMarker && last) && attempt === to;

/** The newest records of a segment. */
export interface Tail {
  /** In order. */
  readonly entries: readonly Entry[];
  /** Where to continue reading after them. */
  readonly logPosition: LogPosition;
  /** The latest attempt that has an end marker, or 0 if there is none. */
  readonly ended: number;
}

/**
 * Reads backwards until it has found `count` records or there are no more.
 * @param oldestMs the earliest possible time of a record in the segment, in milliseconds since the epoch
 * @param wanted returns false to stop the search and exclude this record and all older ones
 */
export async function readTail(
  log: AgentLog,
  run: string,
  segment: Segment,
  options: { readonly count: number; readonly oldestMs: number; readonly wanted: (record: RecordLine) => boolean },
): Promise<Tail> {
  const { end, batches } = await log.newest(run, options.oldestMs);
  const pod = podKey(log.podUid);
  const atEnd = podPositionField(pod, end);
  const newestFirst: Entry[] = [];
  const deduplicator = new BackwardDeduplicator();
  let last: LogPosition | undefined;
  /** Set if a later attempt follows this segment's records. Reading then continues before that attempt. */
  let isPastSegment = false;
  let ended = 0;
  search: for await (const lines of batches) {
    for (const { record, position } of recordsFromEnd(lines)) {
      const { attempt, seq } = record;
      if (record.last) ended = Math.max(ended, attempt);
      if (attempt > segment.to) {
        isPastSegment = true;
        continue;
      }

      if (attempt < segment.from) break search;

      const logPosition = { attempt, seq, ...podPositionField(pod, position) };
      last ??= isPastSegment ? logPosition : { attempt, seq, ...atEnd };
      if (record.last) continue;
      if (newestFirst.length >= options.count || !options.wanted(record)) break search;

      const fresh = deduplicator.add(record);
      if (fresh !== undefined) newestFirst.push({ record, fresh, logPosition });
    }
  }

  const entries = withEnds(newestFirst.reverse());
  if (last !== undefined) last = withLatestEnds(last, entries);

  // There is only a later attempt. It is read from the beginning once the Run's status shows which segment it belongs
  // to.
  const segmentStart: LogPosition = { attempt: segment.from, seq: 0, ...(!isPastSegment && atEnd) };
  return { entries, logPosition: last ?? segmentStart, ended };
}

const podPositionField = (pod: string, position: string | undefined): Pick<LogPosition, "at"> =>
  position === undefined ? {} : { at: { pod, position } };

/** Yields the newest record first. Each record has the position from which reading resumes after it. */
function* recordsFromEnd(lines: readonly LogLine[]) {
  for (const line of lines.toReversed()) {
    const records = RecordLine.read(line.text);
    for (const record of records.toReversed()) {
      yield { record, position: record === records.at(-1) ? line.end : line.begin };
    }
  }
}

/** Adds the stream offsets of the newest entry that belongs to the position's attempt. */
function withLatestEnds(position: LogPosition, entries: readonly Entry[]): LogPosition {
  const ends = entries.findLast(({ record }) => record.attempt === position.attempt)?.logPosition.ends;
  return { ...position, ...(ends !== undefined && { ends }) };
}

/** Adds the delivered stream offsets to each position, as far as the entries reveal them. */
function withEnds(entries: readonly Entry[]): Entry[] {
  let attempt = 0;
  let ends = nothingDelivered;
  return entries.map((entry) => {
    if (entry.record.attempt !== attempt) ends = nothingDelivered;

    attempt = entry.record.attempt;
    ends = endsWith(entry.record, ends);
    return ends === nothingDelivered ? entry : { ...entry, logPosition: { ...entry.logPosition, ends } };
  });
}

/** The parts of an attempt's streams that have been found so far, reading backwards from the newest record. */
class BackwardDeduplicator {
  readonly #begins = new Map<string, number>();

  /** @returns the new part of the record */
  add(line: RecordLine): RecordLine | undefined {
    const key = `${line.attempt} ${line.stream}`;
    const begin = this.#begins.get(key) ?? Number.POSITIVE_INFINITY;
    const record = line.record();
    const fresh = beforeBegin(record, begin);
    if (record.end !== undefined) this.#begins.set(key, Math.min(begin, beginOf(record)));
    return fresh === record ? line : fresh && RecordLine.of(fresh);
  }
}

const isWhollyFresh = ({ stream, end = 0, bytes }: RecordLine, ends: StreamEnds): boolean =>
  stream !== "system" && end - bytes >= ends[stream];

/** Returns the part of a record that follows everything already delivered. */
function freshOf(line: RecordLine, ends: StreamEnds): RecordLine | undefined {
  const { end, stream } = line;
  if (end === undefined || stream === "system") return line;

  const fresh = end - ends[stream];
  // In by far the most common case, no part of the record was delivered before.
  if (fresh >= line.bytes) return line;

  const rest = fresh <= 0 ? undefined : afterEnds(line.record(), ends);
  return rest && RecordLine.of(rest);
}

const logPositionOf = (attempt: number, seq: number, ends: StreamEnds, at: PodPosition | undefined): LogPosition => ({
  attempt,
  seq,
  ...(at !== undefined && { at }),
  ...(ends !== nothingDelivered && { ends }),
});
