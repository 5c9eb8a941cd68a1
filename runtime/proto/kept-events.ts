import type { ExecutionEvent } from "#runtime/executor-client.ts";
import { eventCost } from "#runtime/proto/limits.ts";

/** A reader's account of events that their server still keeps: when these cost too much, the program is paused. */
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

  /** Lets go of the events up to that one. @returns whether there were any */
  drop(upTo: number): boolean {
    const firstKept = this.#events.findIndex(({ seq }) => seq > upTo);
    const dropped = this.#events.splice(0, firstKept < 0 ? this.#events.length : firstKept);
    for (const { cost } of dropped) this.#cost -= cost;
    return dropped.length > 0;
  }
}
