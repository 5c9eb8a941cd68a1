import type { Cancel } from "#system/ports.ts";
import type { LogPosition } from "./cursor.ts";
import { statusErrorOf } from "./errors.ts";
import { isInCopy, openLog } from "./open-log.ts";
import { type AgentLog, PodGoneError } from "./ports.ts";
import type { ReadContext } from "./read-context.ts";
import type { Segment } from "./segments.ts";

/** Holds the one log that a reader has open: a Pod's stream, the log that its node has stored, or the agent's copy. */
export class CurrentLog {
  readonly #context: ReadContext;
  readonly #position: () => LogPosition;
  #open: { readonly pod: string; readonly follows: boolean; readonly log: AgentLog; readonly stop: Cancel } | undefined;

  /** @param position returns how far the reader has read */
  constructor(context: ReadContext, position: () => LogPosition) {
    this.#context = context;
    this.#position = position;
  }

  /** Whether the open log is a followed stream. */
  get isStream(): boolean {
    return this.#open?.follows === true;
  }

  /** Whether the open log has everything that its Pod has printed. */
  async settle(): Promise<boolean> {
    return this.#open === undefined || (await this.#open.log.settle());
  }

  /** Opens the log of the segment's Pod. Returns undefined if the Pod was deleted and the Run has moved on. */
  async tryOpen(segment: Segment): Promise<AgentLog | undefined> {
    const { deps, view, backfill, wakeup, signal } = this.#context;
    const follows = this.#context.follows && view.isOpen(segment);
    const canReuse =
      this.#open?.log.lastAttempt === undefined || (this.#open.log.lastAttempt === segment.to && !follows);
    if (this.#open?.pod === segment.pod && canReuse && (this.#open.follows || !follows)) return this.#open.log;

    try {
      // Later pages stay in the copy, so that they do not each wait for a node that is lost.
      const copy = !follows && isInCopy(this.#position()) ? await backfill.open(segment) : undefined;
      const log = copy ?? (await openLog(deps, view, segment, follows, signal));
      const last = this.#open;
      this.#open = { pod: segment.pod, follows, log, stop: log.onGrowth(wakeup.wake) };
      last?.stop();
      await last?.log.close();
      return log;
    } catch (error) {
      if (!(error instanceof PodGoneError) || segment.required) throw statusErrorOf(error);
      return undefined;
    }
  }

  /** Whether the Run's assigned Pod has been deleted. */
  async isPodDeleted(segment: Segment): Promise<boolean> {
    try {
      await this.tryOpen(segment);
      return false;
    } catch (error) {
      if (statusErrorOf(error).code === 409) return true;
      throw error;
    }
  }

  /**
   * Switches to the log that the node has stored, because the stream may be slow or broken.
   *
   * @returns false if the Pod was deleted, in which case only the stream remains
   */
  async leaveStream(segment: Segment): Promise<boolean> {
    const stream = this.#open;
    this.#open = undefined;
    try {
      return (await this.tryOpen(segment)) !== undefined;
    } finally {
      if (this.#open === undefined) this.#open = stream;
      else {
        stream?.stop();
        await stream?.log.close();
      }
    }
  }

  /** Opens the agent's copy if a followed log may lack the next records. */
  async copyAfterRotation(log: AgentLog, segment: Segment): Promise<AgentLog | undefined> {
    if (!this.#open?.follows) return undefined;

    const { view, backfill } = this.#context;
    const isRotated = view.isOpen(segment) && (await backfill.isRotated(log, segment));
    const resumesInCopy = isInCopy(this.#position()) && this.#position().skipped === undefined;
    return isRotated || resumesInCopy ? backfill.open(segment) : undefined;
  }

  async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    open?.stop();
    await open?.log.close();
  }
}
