import { LabelIndex } from "./label-index.ts";
import { Repellents } from "./repellents.ts";
import { load, type Slot } from "./slot.ts";

/** The number of load buckets in the index. Within a bucket, Pods are compared exactly when they are scored. */
const steps = 16;
const unresponsiveBucket = steps + 1;
const unavailableBucket = steps + 2;

/**
 * The Pods of one Runtime ordered by load, and the labels of the Runs on them. Searching from the emptiest Pod finds
 * free capacity in a few steps, so a decision does not have to examine every Pod.
 */
export class Pool {
  readonly key: string;
  readonly labels = new LabelIndex();
  readonly repellents = new Repellents();
  readonly #slots = new Map<string, Slot>();
  readonly #buckets: Set<Slot>[] = Array.from({ length: unavailableBucket + 1 }, () => new Set());

  constructor(key: string) {
    this.key = key;
  }

  /** The number of Pods with the Runtime's label, in any state. */
  get size(): number {
    return this.#slots.size;
  }

  /** Whether the pool has no state left. */
  get empty(): boolean {
    return this.#slots.size === 0 && this.labels.size === 0;
  }

  get(podKey: string): Slot | undefined {
    return this.#slots.get(podKey);
  }

  /** Yields the Pods from emptiest to fullest, then the unresponsive Pods, and then the Pods that accept no Runs. */
  *byLoad(): Generator<Slot, void, void> {
    for (const bucket of this.#buckets) yield* bucket;
  }

  /** Yields the Pods that have free capacity from fullest to emptiest, and then all other Pods. */
  *fullestFirst(): Generator<Slot, void, void> {
    // The most recently used Pods come first. Otherwise the Pods of a large pool would take turns, and none would stay
    // idle.
    for (const bucket of this.#buckets.slice(0, steps).reverse()) yield* [...bucket].reverse();
    for (const bucket of this.#buckets.slice(steps)) yield* bucket;
  }

  /** Moves a Pod to the end of its current bucket, so that equally loaded Pods take turns. */
  place(slot: Slot): void {
    this.#slots.set(slot.key, slot);
    const bucket = bucketOf(slot);
    this.#buckets[slot.bucket]?.delete(slot);
    this.#buckets[bucket]?.add(slot);
    slot.bucket = bucket;
  }

  remove(slot: Slot): void {
    this.#slots.delete(slot.key);
    this.#buckets[slot.bucket]?.delete(slot);
    slot.bucket = -1;
  }
}

function bucketOf(slot: Slot): number {
  if (slot.view?.availability !== "available") return unavailableBucket;
  if (slot.unresponsive) return unresponsiveBucket;
  return Math.floor(Math.min(1, load(slot)) * steps);
}
