/** A scheduler's counters since it started, and its current gauges. */
export interface SchedulerMetrics {
  /** The numbers of decisions that chose a Pod and that found none. */
  readonly placed: number;
  readonly waited: number;
  /** The total and the longest decision time, in milliseconds. */
  readonly decisionMs: number;
  readonly slowestDecisionMs: number;
  /** The number of status writes, by type. */
  readonly written: Readonly<Record<"assign" | "nominate" | "wait" | "cancel" | "invalid" | "takeBack", number>>;
  /** The numbers of writes that conflicted and that failed. */
  readonly conflicts: number;
  readonly failures: number;
  /** The number of classes of waiting Runs that events have unblocked. */
  readonly woken: number;
  /** The numbers of queued Pending Runs, Runs in back-off, and Runs charged to Pods. */
  readonly pending: number;
  readonly sleeping: number;
  readonly active: number;
  /** The number of writes in flight. */
  readonly inFlight: number;
}

/** Creates the mutable counters. */
export function newCounters() {
  return {
    placed: 0,
    waited: 0,
    decisionMs: 0,
    slowestDecisionMs: 0,
    written: { assign: 0, nominate: 0, wait: 0, cancel: 0, invalid: 0, takeBack: 0 },
    conflicts: 0,
    failures: 0,
    woken: 0,
  };
}

export type Counters = ReturnType<typeof newCounters>;
