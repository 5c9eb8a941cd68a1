import type { Timeline, TimelineEntry } from "#api/history/timeline.ts";
import type { StatechartModel } from "#machines/lib/describe.ts";
import { parseTime } from "#util/time.ts";

/** An entry of an object's history, linked to the statechart. */
export interface HistoryStep extends TimelineEntry {
  /** The position in the timeline, which identifies the step. */
  readonly index: number;
  /**
   * The IDs of the transitions that match the entry. They all share one arrow. Empty if the previous state is not
   * known.
   */
  readonly transitions: readonly string[];
  /** How long the object stayed in the state. Undefined for the current state, and if the history has a gap. */
  readonly durationMs: number | undefined;
}

/** Links each entry of a timeline to the transitions that it recorded. Gaps in the history stay gaps. */
export function historySteps(model: StatechartModel, { entries, dropped }: Timeline): HistoryStep[] {
  return entries.map((entry, index) => {
    const arrow = model.transitions.filter(({ from, to }) => from === entry.from && to === entry.to);
    // Stored data: the history that an earlier release recorded can have the event under another name.
    const named = arrow.filter(({ event }) => event === entry.event);
    const transitions = (named.length > 0 ? named : arrow).map(({ id }) => id);
    const next = entries[index + 1];
    const isContiguous = next?.from === entry.to && (index > 0 || dropped === 0);
    const start = parseTime(entry.time);
    const end = parseTime(next?.time);
    // Different components write the times, and their clocks can disagree.
    const durationMs = isContiguous && start !== undefined && end !== undefined ? Math.max(0, end - start) : undefined;
    return { ...entry, index, transitions, durationMs };
  });
}
