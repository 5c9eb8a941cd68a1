import { stableJson } from "#util/json.ts";
import type { Waiting } from "./explain.ts";
import { FairOrder } from "./fair-order.ts";
import type { Entry, RunClass } from "./run-class.ts";
import { isAboutCapacity, type Topic } from "./topics.ts";

interface Listing {
  readonly head: Entry;
  readonly waiting: Waiting;
  readonly key: string;
}

/**
 * The first Runs of the blocked classes that are waiting for capacity, in fair order. Runs with the same topic, size, standing and
 * waiting reason form one line. If the first Run of a line does not fit on a Pod, none of them does, so a free slot does not
 * require examining thousands of classes that differ only in their workspaces.
 */
export class CapacityLines {
  readonly #lines = new Map<Topic, Map<string, FairOrder<Entry>>>();
  readonly #listings = new Map<RunClass, Listing>();

  /** Returns the first Run of each line that is waiting for the topic. */
  firsts(topic: Topic): Entry[] {
    return [...(this.#lines.get(topic)?.values() ?? [])].flatMap((line) => line.first() ?? []);
  }

  /** Lists a class by its first Run, or removes the class if `head` is undefined. */
  set(cls: RunClass, head: Entry | undefined): void {
    const { waiting } = cls;
    const old = this.#listings.get(cls);
    if (old !== undefined && old.head === head && old.waiting === waiting) return;
    if (old !== undefined) this.#delete(cls, old);
    if (head === undefined || waiting === undefined) return;
    const { requests, exclusive, standing = null } = head.run;
    const key = stableJson([requests, exclusive, standing, waiting.reason, waiting.hopeless]);
    this.#listings.set(cls, { head, waiting, key });
    for (const topic of topicsOf(waiting)) {
      const lines = this.#lines.get(topic) ?? new Map<string, FairOrder<Entry>>();
      const line = lines.get(key) ?? new FairOrder();
      line.add(head);
      this.#lines.set(topic, lines.set(key, line));
    }
  }

  #delete(cls: RunClass, { head, waiting, key }: Listing): void {
    this.#listings.delete(cls);
    for (const topic of topicsOf(waiting)) {
      const lines = this.#lines.get(topic);
      lines?.get(key)?.delete(head);
      if (lines?.get(key)?.first() === undefined) lines?.delete(key);
      if (lines?.size === 0) this.#lines.delete(topic);
    }
  }
}

const topicsOf = ({ topics }: Waiting): Set<Topic> => new Set(topics.filter(isAboutCapacity));
