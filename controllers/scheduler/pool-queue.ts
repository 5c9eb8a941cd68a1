import { Heap } from "#kube/heap.ts";
import type { Waiting } from "./explain.ts";
import { classKey, type Entry, RunClass } from "./run-class.ts";
import { capacityTopic, podTopic, type Topic } from "./topics.ts";
import { isBefore, type Workload } from "./workload.ts";

interface Position {
  readonly cls: RunClass;
  readonly head: Entry;
}

/**
 * The Pending Runs of one Runtime, grouped by class. Unblocked classes are tried in the order of their first Runs. A blocked
 * class is not tried until one of its topics is woken.
 */
export class PoolQueue {
  readonly key: string;
  readonly #classes = new Map<string, RunClass>();
  readonly #topics = new Map<Topic, Set<RunClass>>();
  /** The unblocked classes, ordered by their first Runs. An entry is outdated if its Run is no longer first in its class. */
  readonly #open = new Heap<Position>((a, b) => isBefore(a.head.run, b.head.run));

  constructor(key: string) {
    this.key = key;
  }

  get empty(): boolean {
    return this.#classes.size === 0;
  }

  /** Returns the next Run to try. */
  peek(): Entry | undefined {
    for (let top = this.#open.peek(); top !== undefined; top = this.#open.peek()) {
      if (!top.cls.blocked && top.cls.head() === top.head) return top.head;
      this.#open.pop();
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
    this.#offer(cls, entry);
    return cls;
  }

  remove(entry: Entry): void {
    const { cls } = entry;
    if (cls === undefined) return;
    const wasHead = cls.head() === entry;
    cls.remove(entry);
    if (cls.size === 0) {
      this.#unsubscribe(cls);
      this.#classes.delete(cls.key);
    } else if (wasHead) {
      this.#offer(cls, cls.head());
    }
  }

  /** Retries a class without an event, because its first Run may have a different result than the other Runs. */
  reopen(cls: RunClass): void {
    this.#unsubscribe(cls);
    this.#offer(cls, cls.head());
  }

  /** Blocks the class until one of the topics is woken. */
  block(cls: RunClass, waiting: Waiting): void {
    this.#unsubscribe(cls);
    cls.waiting = waiting;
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
      this.#offer(cls, head);
      woken++;
    }
    return woken;
  }

  /**
   * Records that a Run was assigned to a Pod, overtaking the earlier Runs that are waiting for capacity on that Pod or on any
   * Pod. A Run is retried each time it has been overtaken `limit` times, so that a Pod can be reserved for it.
   */
  noteOvertaking(placed: Workload, podKey: string, limit: number): void {
    for (const topic of [capacityTopic, podTopic(podKey)]) {
      for (const cls of [...(this.#topics.get(topic) ?? [])]) {
        const head = cls.head();
        if (head === undefined || cls.waiting?.reason !== "InsufficientCapacity" || !isBefore(head.run, placed))
          continue;
        head.overtaken++;
        if (head.overtaken % limit === 0) this.reopen(cls);
      }
    }
  }

  #offer(cls: RunClass, entry: Entry | undefined): void {
    if (entry === undefined || cls.blocked || cls.head() !== entry) return;
    this.#open.push({ cls, head: entry });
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
