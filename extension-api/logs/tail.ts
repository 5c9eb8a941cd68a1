/** Finds the end of a Run's log, for a request with `tailLines`. */

import type { CurrentLog } from "./current-log.ts";
import { type LogPosition, start } from "./cursor.ts";
import { after, type Delivery, deliver, expectsEndMarker, isWanted, rotationNotice } from "./deliveries.ts";
import { FinalOutputWait } from "./final-output.ts";
import { Gaps } from "./gaps.ts";
import { type ItemMembers, membersOf } from "./items.ts";
import { missingEndItem, podDeletedItem, removedItem } from "./notices.ts";
import type { ReadContext } from "./read-context.ts";
import { readTail } from "./read-segment.ts";
import type { Segment } from "./segments.ts";

interface Tail {
  readonly deliveries: Delivery[];
  readonly logPosition: LogPosition;
}

/**
 * Returns the newest items in their order, and the position after them.
 * @param admit returns false to stop the search, because this item and older items do not fit
 */
export async function findNewest(
  context: ReadContext,
  current: CurrentLog,
  count: number,
  admit: (item: ItemMembers) => boolean,
): Promise<Tail> {
  const newestFirst: Delivery[] = [];
  let logPosition: LogPosition | undefined;
  let full = false;
  for (const segment of context.view.segments.toReversed()) {
    const found = await tailOf(context, current, segment, count - newestFirst.length);
    logPosition ??= found.logPosition;
    for (const delivery of found.deliveries.reverse()) {
      full ||= newestFirst.length >= count || !admit(delivery.item);
      if (full) break;

      newestFirst.push(delivery);
    }

    if (full || newestFirst.length >= count) break;
  }

  return { deliveries: newestFirst.reverse(), logPosition: logPosition ?? start };
}

async function tailOf(context: ReadContext, current: CurrentLog, segment: Segment, count: number): Promise<Tail> {
  const { deps, view, sinceMs, signal, wakeup } = context;
  const log = await current.tryOpen(segment);
  if (log === undefined) {
    const logPosition = after(segment);
    return {
      deliveries: [{ item: membersOf(podDeletedItem(segment, "the log", deps.clock.now())), logPosition }],
      logPosition,
    };
  }

  const copy = await current.copyAfterRotation(log, segment);
  const read = () =>
    readTail(copy ?? log, view.uid, segment, {
      count,
      oldestMs: view.oldestOf(segment),
      wanted: (record) => isWanted(context, record),
    });
  const isSettled = copy !== undefined || view.isOpen(segment) || (await log.settle());
  let tail = await read().finally(() => copy?.close());
  const finalOutput = new FinalOutputWait(segment.endedMs, deps.clock, signal);
  while (!isSettled && tail.ended < segment.to && (await finalOutput.wait(wakeup))) {
    wakeup.reset();
    tail = await read();
  }

  const { entries, logPosition } = tail;
  if (entries.length === 0 && tail.ended === 0 && !view.isOpen(segment)) {
    const removed = await removedItem(log, segment);
    if (removed !== undefined) {
      return { deliveries: [{ item: membersOf(removed), logPosition: after(segment) }], logPosition: after(segment) };
    }
  }

  const lacksEnd = tail.ended < segment.to && expectsEndMarker(context, copy ?? log, segment);
  if (entries.length === 0 && logPosition.seq === 0 && !lacksEnd) {
    return { deliveries: await rotationNotice(context, log, segment, logPosition), logPosition };
  }

  // If fewer records were found than requested, the oldest remaining record should be the very first record.
  const isAll = entries.length < count && sinceMs === Number.NEGATIVE_INFINITY && segment.from === 1;
  const gaps = new Gaps(entries[0]?.record.attempt ?? 1, isAll ? 0 : undefined);
  const deliveries: Delivery[] = [];
  for (const entry of entries)
    deliveries.push(...deliver(context, entry, gaps, deliveries.at(-1)?.logPosition ?? entry.logPosition));
  if (!lacksEnd) return { deliveries, logPosition };

  const notice = { item: membersOf(missingEndItem(segment, deps.clock.now())), logPosition: after(segment) };
  return { deliveries: [...deliveries, notice], logPosition: notice.logPosition };
}
