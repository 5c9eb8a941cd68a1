import TinyQueue from "tinyqueue";
import type { Share, Turn } from "./shares.ts";
import { isBefore, type Workload } from "./workload.ts";

interface Queued {
  readonly run: Workload;
  readonly share: Share;
}

/**
 * Whether `a` is currently ahead of `b`: by priority, then by the submitter's turn, then by the group's turn, then by
 * age.
 */
export function isAhead(a: Queued, b: Queued): boolean {
  if (a.run.priority !== b.run.priority) return a.run.priority > b.run.priority;
  if (a.share.submitter !== b.share.submitter) return a.share.submitter.position < b.share.submitter.position;
  if (a.share.group !== b.share.group) return a.share.group.position < b.share.group.position;
  return isBefore(a.run, b.run);
}

/**
 * A set of waiting Runs of one pool that returns the first Run according to {@link isAhead}. All operations take
 * amortized logarithmic time. When a turn advances, only its submitter and its group move, no matter how many Runs they
 * have.
 */
export class FairOrder<T extends Queued> {
  readonly #submitters = new Rotation<Rotation<OldestFirst<T>>>();
  #groups = 0;

  /** Whether the Runs belong to several shares, so that the first Run can change when a turn advances. */
  get mixed(): boolean {
    return this.#groups > 1;
  }

  first(): T | undefined {
    return this.#submitters.first()?.first()?.first();
  }

  /** Returns the oldest Run of one share. */
  firstOf({ submitter, group }: Share): T | undefined {
    return this.#submitters.get(submitter)?.get(group)?.first();
  }

  add(item: T): void {
    const { submitter, group } = item.share;
    const groups = this.#submitters.get(submitter) ?? this.#submitters.add(submitter, new Rotation());
    const runs = groups.get(group) ?? groups.add(group, new OldestFirst());
    if (runs.size === 0) this.#groups++;

    runs.add(item);
  }

  delete(item: T): void {
    const { submitter, group } = item.share;
    const groups = this.#submitters.get(submitter);
    const runs = groups?.get(group);
    if (groups === undefined || runs === undefined) return;

    runs.delete(item);
    if (runs.size > 0) return;

    this.#groups--;
    groups.delete(group);
    if (groups.size === 0) this.#submitters.delete(submitter);
  }
}

/**
 * Deleted items stay in a heap until they reach the top. The heap is rebuilt when they far outnumber the other items.
 */
const needsRebuild = (heap: { readonly length: number }, live: number): boolean => heap.length > 2 * live + 64;

interface Member<V> {
  readonly turn: Turn;
  readonly value: V;
  /** The position by which the heap is sorted. The turn may have advanced since. */
  position: number;
}

const byTurn = <V>(a: Member<V>, b: Member<V>): number => b.turn.priority - a.turn.priority || a.position - b.position;

/**
 * Values in the order of their turns. Positions only increase, so it is enough to correct one when it reaches the top.
 */
class Rotation<V> {
  readonly #members = new Map<Turn, Member<V>>();
  #heap = new TinyQueue<Member<V>>([], byTurn);

  get size(): number {
    return this.#members.size;
  }

  get(turn: Turn): V | undefined {
    return this.#members.get(turn)?.value;
  }

  add(turn: Turn, value: V): V {
    const member = { turn, value, position: turn.position };
    this.#members.set(turn, member);
    this.#heap.push(member);
    return value;
  }

  delete(turn: Turn): void {
    this.#members.delete(turn);
    if (needsRebuild(this.#heap, this.size)) this.#heap = new TinyQueue([...this.#members.values()], byTurn);
  }

  first(): V | undefined {
    for (let top = this.#heap.peek(); top !== undefined; top = this.#heap.peek()) {
      const isMember = this.#members.get(top.turn) === top;
      if (isMember && top.position === top.turn.position) return top.value;

      this.#heap.pop();
      top.position = top.turn.position;
      if (isMember) this.#heap.push(top);
    }

    return undefined;
  }
}

const byAge = (a: Queued, b: Queued): number => (isBefore(a.run, b.run) ? -1 : 1);

/** The Runs of one share. */
class OldestFirst<T extends Queued> {
  readonly #members = new Set<T>();
  #heap = new TinyQueue<T>([], byAge);

  get size(): number {
    return this.#members.size;
  }

  add(item: T): void {
    this.#members.add(item);
    this.#heap.push(item);
  }

  delete(item: T): void {
    this.#members.delete(item);
    if (!needsRebuild(this.#heap, this.size)) return;

    // An item that was deleted and added again is in the heap twice, so filtering the heap would not be enough.
    this.#heap = new TinyQueue([...this.#members], byAge);
  }

  first(): T | undefined {
    for (let top = this.#heap.peek(); top !== undefined; top = this.#heap.peek()) {
      if (this.#members.has(top)) return top;

      this.#heap.pop();
    }

    return undefined;
  }
}
