import { stableJson } from "#util/json.ts";
import type { Waiting } from "./explain.ts";
import { FairOrder } from "./fair-order.ts";
import type { Share } from "./shares.ts";
import { isBefore, outranks, type Workload } from "./workload.ts";

/** A Pending Run in the queue. */
export interface Entry {
  readonly run: Workload;
  readonly share: Share;
  /** The monotonic time at which the Run started waiting. */
  readonly since: number;
  /** The number of later Runs that were scheduled while no Pod had capacity for this Run. */
  overtaken: number;
  /** Whether the Run has been overtaken so often that a Pod may be reserved for it. */
  starved: boolean;
  /** Undefined once it has left the queue. */
  cls: RunClass | undefined;
}

/**
 * Pending Runs of one pool that every Pod treats alike, because they have the same requests, workspace, references,
 * store, agent version and required affinity. If the first Run cannot be scheduled, none can, so one decision covers
 * thousands of Runs.
 */
export class RunClass {
  readonly key: string;
  /** Set while no Pod can accept the first Run. It holds the reason and the events that would wake the class. */
  waiting: Waiting | undefined;
  /**
   * The Pods on which capacity has been freed since the class was blocked. All other Pods still reject the first Run,
   * so a freed slot requires examining only one Pod.
   */
  readonly hints = new Set<string>();
  /** The reason why the class was last blocked, and the monotonic time at which that reason first applied. */
  reason: Waiting["reason"] | undefined;
  reasonSince = 0;
  /** Why Pods could not start when the class was last blocked. */
  cause: string | undefined;
  readonly #members = new Set<Entry>();
  readonly #order = new FairOrder<Entry>();
  /** Only the first Run of a class can become starved, so this set is small. */
  readonly #starved = new Set<Entry>();
  /** Caches the first Run, because some events examine the first Run of every class. */
  #head: Entry | undefined;

  constructor(key: string) {
    this.key = key;
  }

  get size(): number {
    return this.#members.size;
  }

  /** Whether there is nothing to try. */
  get blocked(): boolean {
    return this.waiting !== undefined && this.hints.size === 0;
  }

  /** All of the class's Runs, in no particular order. */
  get entries(): Iterable<Entry> {
    return this.#members;
  }

  /** Whether the first Run can change when a turn advances. */
  get mixed(): boolean {
    return this.#order.mixed;
  }

  /**
   * Returns the next Run. A starved Run stays first when its turn passes, because the other Runs could not use the Pod
   * that is reserved for it.
   */
  head(): Entry | undefined {
    if (this.#head === undefined || this.mixed) this.#head = this.#findHead();
    return this.#head;
  }

  #findHead(): Entry | undefined {
    const first = this.#order.first();
    let starved: Entry | undefined;
    for (const entry of this.#starved) if (starved === undefined || isBefore(entry.run, starved.run)) starved = entry;
    return first === undefined || starved === undefined || outranks(first.run, starved.run) ? first : starved;
  }

  add(entry: Entry): void {
    entry.cls = this;
    this.#head = undefined;
    this.#members.add(entry);
    this.#order.add(entry);
    if (entry.starved) this.#starved.add(entry);
  }

  remove(entry: Entry): void {
    if (!this.#members.delete(entry)) return;

    entry.cls = undefined;
    this.#head = undefined;
    this.#order.delete(entry);
    this.#starved.delete(entry);
  }

  /** Keeps the first Run first until it leaves the class. */
  markStarved(entry: Entry): void {
    entry.starved = true;
    this.#starved.add(entry);
  }
}

/**
 * Returns the key of a Run's class.
 * @param withLabels whether to include the labels, which matter if active Runs repel others by label
 */
export function classKey(run: Workload, withLabels = false): string {
  const { required, requiredAnti } = run.affinity;
  const selective = required.length + requiredAnti.length > 0;
  return stableJson([
    run.requests,
    run.isIsolated,
    run.workspace ?? null,
    run.bookingRole ?? null,
    run.acceptsOutdatedPod ?? false,
    run.references,
    run.store ?? run.usesStore,
    run.diskBytes ?? 0,
    selective ? [required.map((term) => term.key), requiredAnti.map((term) => term.key)] : null,
    selective || withLabels ? run.labels : null,
  ]);
}
