/** The minimum interval between updates of the number of active Runs. */
const intervalMs = 5000;

/** Use is recorded only after it has lasted this long. Most steps finish sooner, which saves a write. */
const noticeMs = 1000;

/** Rate-limits updates of the number of active Runs, per workspace UID. */
export class UsagePace {
  readonly #written = new Map<string, number>();
  readonly #activeSince = new Map<string, number>();

  /** Returns when the next update is due for a workspace that is in use, in milliseconds since the epoch. */
  due(uid: string, now: number): number {
    const since = this.#activeSince.get(uid) ?? now;
    this.#activeSince.set(uid, since);
    return Math.max(since + noticeMs, (this.#written.get(uid) ?? Number.NEGATIVE_INFINITY) + intervalMs);
  }

  /** Records that the number was written. */
  wrote(uid: string, activeRuns: number, now: number): void {
    this.#written.set(uid, now);
    if (activeRuns === 0) this.#activeSince.delete(uid);
  }

  forget(uid: string): void {
    this.#written.delete(uid);
    this.#activeSince.delete(uid);
  }
}
