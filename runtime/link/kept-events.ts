import type { ExecutionEvent } from "#runtime/executor-client.ts";
import { eventCost } from "#runtime/link/limits.ts";

/**
 * Tracks the unacknowledged events on the reader's side. The executor pauses the program when their total cost is too
 * high.
 */
export class KeptEvents {
  readonly #events: { readonly seq: number; readonly cost: number }[] = [];
  #cost = 0;

  /** In bytes, as `eventCost` counts them. */
  get cost(): number {
    return this.#cost;
  }

  add(event: ExecutionEvent): void {
    const cost = eventCost(event);
    this.#events.push({ seq: event.seq, cost });
    this.#cost += cost;
  }

  /** Removes the events up to and including `upTo`. @returns whether there were any */
  drop(upTo: number): boolean {
    const firstKept = this.#events.findIndex(({ seq }) => seq > upTo);
    const dropped = this.#events.splice(0, firstKept < 0 ? this.#events.length : firstKept);
    for (const { cost } of dropped) this.#cost -= cost;
    return dropped.length > 0;
  }
}
