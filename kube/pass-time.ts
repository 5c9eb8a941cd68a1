/** The time as one pass sees it. */
export interface PassTime {
  /** Milliseconds since the epoch. Use it for timestamps, and never compare it with a deadline. */
  readonly now: number;
  /** Whether the deadline has been reached. If not, the object is reconciled again at that time. No deadline means never. */
  readonly hasPassed: (deadline: number | undefined) => boolean;
}

export interface PassTimer extends PassTime {
  /** Returns the earliest deadline for which `hasPassed` returned false. Until then, time cannot change any decision. */
  readonly nextDeadline: () => number | undefined;
}

export function passTime(now: number): PassTimer {
  let next = Number.POSITIVE_INFINITY;
  return {
    now,
    hasPassed(deadline = Number.POSITIVE_INFINITY) {
      if (now < deadline) next = Math.min(next, deadline);
      return now >= deadline;
    },
    nextDeadline: () => (Number.isFinite(next) ? next : undefined),
  };
}
