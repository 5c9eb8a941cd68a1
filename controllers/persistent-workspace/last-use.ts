import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { parseTime, timestamp } from "#util/time.ts";

/**
 * The maximum age of a completion time that is trusted, in milliseconds. An older time was written by a slow clock or
 * observed late. The TTL then counts from when the controller observed it, so files may be kept longer than their TTL,
 * but never shorter.
 */
export const trustedAgeMs = 10_000;

/**
 * Returns when a Run stopped using the workspace, in milliseconds since the epoch. Uses the agent's time if it is
 * plausible according to the controller's clock.
 *
 * @param completionTime the recorded time, which is absent if the Run was deleted before it ended
 * @param watched whether the end was observed as it happened, rather than found later
 */
export function endOfUse(completionTime: string | undefined, now: number, watched: boolean): number {
  const written = parseTime(completionTime);
  if (written === undefined || written > now) return now;
  return watched && now - written > trustedAgeMs ? now : written;
}

/**
 * Tracks the latest end of the Runs that referred to each workspace (`namespace/name`). Ends are recorded as they
 * happen, so no pass has to scan old Runs.
 */
export class LastUse {
  readonly #ends = new Map<string, number>();

  /** @param time when a Run ended, in milliseconds since the epoch */
  note(workspace: string, time: number): void {
    // Round to the precision of a status. Otherwise the time would always be later than the written value.
    const end = parseTime(timestamp(time)) ?? time;
    if (end > (this.#ends.get(workspace) ?? 0)) this.#ends.set(workspace, end);
  }

  /**
   * Returns the last use in milliseconds since the epoch, or undefined if no Run has ended since the workspace was
   * bound. Older Runs referred to an earlier workspace with the same name, or used no workspace.
   */
  of(workspace: string, { boundTime }: PersistentWorkspaceStatus): number | undefined {
    const end = this.#ends.get(workspace);
    return end !== undefined && end >= (parseTime(boundTime) ?? 0) ? end : undefined;
  }

  forget(workspace: string): void {
    this.#ends.delete(workspace);
  }

  /** Forgets the workspaces that no longer exist. */
  retain(exists: (workspace: string) => boolean): void {
    for (const workspace of this.#ends.keys()) if (!exists(workspace)) this.#ends.delete(workspace);
  }
}
