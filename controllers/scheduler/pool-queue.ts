import type { Waiting } from "./explain.ts";
import { FairOrder, isAhead } from "./fair-order.ts";
import { classKey, type Entry, RunClass } from "./run-class.ts";
import { capacityTopic, podTopic, type Topic } from "./topics.ts";
import type { Workload } from "./workload.ts";

/**
 * The Pending Runs of one Runtime, grouped by class. Unblocked classes are tried in the fair order of their first Runs. A blocked
 * class is not tried until one of its topics is woken.
 */
export class PoolQueue {
  readonly key: string;
  readonly #classes = new Map<string, RunClass>();
  readonly #topics = new Map<Topic, Set<RunClass>>();
  /** The first Run of each unblocked class. */
  readonly #open = new FairOrder<Entry>();
  readonly #offered = new Map<RunClass, Entry>();
  /** The unblocked classes that have Runs of several shares. */
  readonly #mixed = new Set<RunClass>();

  constructor(key: string) {
    this.key = key;
  }

  get empty(): boolean {
    return this.#classes.size === 0;
  }

  /** Returns the next Run to try. */
  peek(): Entry | undefined {
    for (let top = this.#open.first(); top?.cls !== undefined; top = this.#open.first()) {
      if (!top.cls.blocked) return top;
      this.#offer(top.cls);
    }
    return undefined;
  }

  add(entry: Entry, withLabels = false): RunClass {
    const key = classKey(entry.run, withLabels);
    let cls = this.#classes.get(key);
    if (cls === undefined) {
      cls = new RunClass(key);
      this.#classes.set(key, cls);
    }
    cls.add(entry);
    this.#offer(cls);
    return cls;
  }

  remove(entry: Entry): void {
    const { cls } = entry;
    if (cls === undefined) return;
    cls.remove(entry);
    this.#offer(cls);
    if (cls.size > 0) return;
    this.#unsubscribe(cls);
    this.#classes.delete(cls.key);
  }

  /** Updates the first Runs of the unblocked classes after a turn has advanced. */
  reorder(): void {
    for (const cls of this.#mixed) this.#offer(cls);
  }

  /** Retries a class without an event, because its first Run may have a different result than the other Runs. */
  reopen(cls: RunClass): void {
    this.#unsubscribe(cls);
    this.#offer(cls);
  }

  /** Blocks the class until one of the topics is woken. */
  block(cls: RunClass, waiting: Waiting): void {
    this.#unsubscribe(cls);
    cls.waiting = waiting;
    this.#offer(cls);
    for (const topic of waiting.topics) {
      const classes = this.#topics.get(topic);
      if (classes === undefined) this.#topics.set(topic, new Set([cls]));
      else classes.add(cls);
    }
  }

  /** Unblocks the classes that are waiting for the topic, and returns their number. */
  wake(topic: Topic, test?: (head: Workload) => boolean): number {
    let woken = 0;
    for (const cls of [...(this.#topics.get(topic) ?? [])]) {
      const head = cls.head();
      if (head === undefined || (test !== undefined && !test(head.run))) continue;
      this.reopen(cls);
      woken++;
    }
    return woken;
  }

  /** Unblocks the classes that are waiting for the topic, but only for one Pod. They also keep waiting for their topics. */
  hint(topic: Topic, podKey: string, test: (head: Workload) => boolean): number {
    let woken = 0;
    for (const cls of this.#topics.get(topic) ?? []) {
      const head = cls.head();
      if (head === undefined || cls.hints.has(podKey) || !test(head.run)) continue;
      cls.hints.add(podKey);
      this.#offer(cls);
      woken++;
    }
    return woken;
  }

  /**
   * Records that a Run was assigned to a Pod, overtaking the Runs ahead of it that are waiting for capacity on that Pod or on
   * any Pod. A Run is retried each time it has been overtaken `limit` times, so that a Pod can be reserved for it.
   */
  noteOvertaking(placed: Entry, podKey: string, limit: number): void {
    for (const topic of [capacityTopic, podTopic(podKey)]) {
      for (const cls of [...(this.#topics.get(topic) ?? [])]) {
        const head = cls.head();
        if (head === undefined || cls.waiting?.reason !== "InsufficientCapacity" || !isAhead(head, placed)) continue;
        head.overtaken++;
        if (head.overtaken % limit !== 0) continue;
        cls.markStarved(head);
        this.reopen(cls);
      }
    }
  }

  /** Makes the first Run of a class available to {@link peek}, or withdraws it if the class is blocked or empty. */
  #offer(cls: RunClass): void {
    const head = cls.blocked ? undefined : cls.head();
    if (head !== undefined && cls.mixed) this.#mixed.add(cls);
    else this.#mixed.delete(cls);
    const old = this.#offered.get(cls);
    if (old === head) return;
    if (head === undefined) this.#offered.delete(cls);
    else {
      this.#offered.set(cls, head);
      this.#open.add(head);
    }
    if (old !== undefined) this.#open.delete(old);
  }

  #unsubscribe(cls: RunClass): void {
    for (const topic of cls.waiting?.topics ?? []) {
      const classes = this.#topics.get(topic);
      classes?.delete(cls);
      if (classes?.size === 0) this.#topics.delete(topic);
    }
    cls.waiting = undefined;
    cls.hints.clear();
  }
}
