/** Turns records into the items that a client receives, each with the position from which it can continue. */

import type { RecordLine } from "#api/logs/record-line.ts";
import { parseTime } from "#util/time.ts";
import type { LogPosition } from "./cursor.ts";
import { type Gaps, missingRecords } from "./gaps.ts";
import { type ItemMembers, membersOf } from "./items.ts";
import { rotatedItem, systemItem } from "./notices.ts";
import { isInCopy } from "./open-log.ts";
import { type AgentLog, copyUid } from "./ports.ts";
import type { ReadContext } from "./read-context.ts";
import type { Entry } from "./read-segment.ts";
import type { Segment } from "./segments.ts";

/** A delivered item, and the log position after it. */
export interface Delivery {
  readonly item: ItemMembers;
  readonly logPosition: LogPosition;
  /** Set if the item contains several records. */
  readonly group?: { readonly records: RecordLine; readonly before: LogPosition };
}

/** Delivers the record, preceded by a message about any gap. */
export function deliver(
  context: ReadContext,
  { record, fresh, logPosition, before }: Entry,
  gaps: Gaps,
  last: LogPosition,
): Delivery[] {
  const missing = gaps.before(record);
  if (fresh === undefined || context.backfill.isRepeatedNotice(record)) return [];

  const isShown = !fresh.last && isWanted(context, fresh);
  const deliveries = isShown
    ? [{ item: fresh.members, logPosition, ...(before && { group: { records: fresh, before } }) }]
    : [];
  if (missing === 0) return deliveries;

  const notice = systemItem(missingRecords(missing, isInCopy(logPosition)), record);
  return [{ item: membersOf(notice), logPosition: last }, ...deliveries];
}

export function isWanted({ sinceMs }: ReadContext, record: RecordLine): boolean {
  return sinceMs === Number.NEGATIVE_INFINITY || (parseTime(record.time) ?? 0) >= sinceMs;
}

/** Explains why a running attempt has no records, if the agent's copy is not available. */
export async function rotationNotice(
  { view, follows, backfill }: ReadContext,
  log: AgentLog,
  segment: Segment,
  logPosition: LogPosition,
): Promise<Delivery[]> {
  // Without a position in the cursor, every page would repeat the notice.
  if (!view.isOpen(segment) || logPosition.at === undefined) return [];
  if (follows && !backfill.hasChecked) return [];

  const item = await rotatedItem(log, segment);
  return item === undefined ? [] : [{ item: membersOf(item), logPosition }];
}

/** The agent's copy reports a missing end itself. */
export function expectsEndMarker({ view }: ReadContext, log: AgentLog, segment: Segment): boolean {
  return segment.hasEndMarker === true && !view.isOpen(segment) && log.podUid !== copyUid;
}

export const hasAdvanced = (from: LogPosition, to: LogPosition): boolean =>
  to.attempt !== from.attempt || to.seq !== from.seq;

/** Returns the position after the whole segment has been delivered. */
export function after({ to }: Segment, reached?: LogPosition): LogPosition {
  return { attempt: to + 1, seq: 0, ...(reached?.at && { at: reached.at }) };
}
