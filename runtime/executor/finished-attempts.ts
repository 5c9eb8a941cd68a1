/** Remembers which attempts must not start (again). Pure; used by the executor and its simulated double. */

import { type ExecutionId, executionKey } from "#runtime/executor-client.ts";
import { BoundedMap } from "#util/bounded-map.ts";

/**
 * Remembers which attempts have ended. A Run's attempt numbers only increase, so one number per Run is enough. This
 * covers the cases that a table of live executions misses: a start that arrives after the attempt was forgotten, or
 * after its own cancellation. Session operations have unordered names, so the most recent ones are remembered
 * individually.
 */
export class FinishedAttempts {
  readonly #highest: BoundedMap<string, number>;
  readonly #operations = new Map<string, BoundedMap<string, true>>();
  readonly #limit: number;

  /**
   * @param limit how many Runs, and operations of each attempt, are remembered. The oldest are dropped first. A start
   * cannot arrive later than its call's deadline.
   */
  constructor(limit = 10_000) {
    this.#limit = limit;
    this.#highest = new BoundedMap(limit);
  }

  /** Records that this attempt and all earlier attempts have ended. */
  add(id: ExecutionId): void {
    if (id.attempt < 1) return;

    const attempt = executionKey({ runUid: id.runUid, attempt: id.attempt });
    if (id.operation !== undefined) {
      this.#addOperation(attempt, id.operation);
      return;
    }

    this.#operations.delete(attempt);
    const highest = Math.max(id.attempt, this.#highest.get(id.runUid) ?? 0);
    this.#highest.set(id.runUid, highest);
  }

  has(id: ExecutionId): boolean {
    if (id.attempt <= (this.#highest.get(id.runUid) ?? 0)) return true;

    const attempt = executionKey({ runUid: id.runUid, attempt: id.attempt });
    return id.operation !== undefined && this.#operations.get(attempt)?.has(id.operation) === true;
  }

  #addOperation(attempt: string, operation: string): void {
    const known = this.#operations.get(attempt) ?? new BoundedMap(this.#limit);
    this.#operations.set(attempt, known.set(operation, true));
  }
}
