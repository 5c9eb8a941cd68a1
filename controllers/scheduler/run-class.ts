import { stableJson } from "#api/json.ts";
import { Heap } from "#kube/heap.ts";
import type { Waiting } from "./explain.ts";
import { isBefore, type Workload } from "./workload.ts";

/** A Pending Run in the queue. */
export interface Entry {
  readonly run: Workload;
  /** The monotonic time at which the Run started waiting. */
  readonly since: number;
  /** The number of later Runs that were scheduled while no Pod had capacity for this Run. */
  overtaken: number;
  /** Undefined once it has left the queue. */
  cls: RunClass | undefined;
}

/**
 * Pending Runs of one pool that every Pod treats alike, because they have the same requests, workspace, references and required
 * affinity. If the first Run cannot be scheduled, none can, so one decision covers thousands of Runs.
 */
export class RunClass {
  readonly key: string;
  /** Set while no Pod can accept the first Run. It holds the reason and the events that would wake the class. */
  waiting: Waiting | undefined;
  /**
   * The Pods on which capacity has been freed since the class was blocked. All other Pods still reject the first Run, so a freed
   * slot requires examining only one Pod.
   */
  readonly hints = new Set<string>();
  /** The reason why the class was last blocked, and the monotonic time at which that reason first applied. */
  reason: Waiting["reason"] | undefined;
  reasonSince = 0;
  readonly #members = new Set<Entry>();
  readonly #heap = new Heap<Entry>((a, b) => isBefore(a.run, b.run));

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

  /** Returns the next Run. Removed Runs stay in the heap, and are skipped here. */
  head(): Entry | undefined {
    for (let top = this.#heap.peek(); top !== undefined; top = this.#heap.peek()) {
      if (this.#members.has(top)) return top;
      this.#heap.pop();
    }
    return undefined;
  }

  add(entry: Entry): void {
    entry.cls = this;
    this.#members.add(entry);
    this.#heap.push(entry);
  }

  remove(entry: Entry): void {
    if (!this.#members.delete(entry)) return;
    entry.cls = undefined;
    if (this.#heap.size > 2 * this.size + 64) this.#heap.retain((one) => this.#members.has(one));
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
    run.exclusive,
    run.workspace ?? null,
    run.references,
    selective ? [required.map((term) => term.key), requiredAnti.map((term) => term.key)] : null,
    selective || withLabels ? run.labels : null,
  ]);
}
