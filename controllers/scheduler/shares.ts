import type { Workload } from "./workload.ts";

/** A position in a round-robin order. The lowest position is served next, and a position only ever increases. */
export interface Turn {
  readonly key: string;
  readonly priority: number;
  position: number;
  /** The number of waiting Runs that use this turn. */
  waiting: number;
}

/**
 * Submitters take turns within a priority of a pool, and a submitter's groups take turns within that submitter's turn.
 */
export interface Share {
  readonly submitter: Turn;
  readonly group: Turn;
}

/**
 * Tracks whose turn it is. A submitter or group joins at the end of the order, and returns to the end whenever one of
 * its Runs is scheduled. It is forgotten when it has no waiting Runs, so it can neither save up turns nor skip ahead by
 * rejoining.
 */
export class Shares {
  readonly #turns = new Map<string, Turn>();
  #positions = 0;

  /** Returns the share of a Run that starts waiting. Call {@link leave} when it stops waiting. */
  join({ pool, priority, submitter, group }: Workload): Share {
    return {
      submitter: this.#join(JSON.stringify([pool, priority, submitter]), priority),
      group: this.#join(JSON.stringify([pool, priority, submitter, group]), priority),
    };
  }

  leave({ submitter, group }: Share): void {
    for (const turn of [submitter, group]) if (--turn.waiting === 0) this.#turns.delete(turn.key);
  }

  /** Moves a share to the end of the order. */
  advance({ submitter, group }: Share): void {
    for (const turn of [submitter, group]) turn.position = this.#positions++;
  }

  #join(key: string, priority: number): Turn {
    const turn = this.#turns.get(key) ?? { key, priority, position: this.#positions++, waiting: 0 };
    this.#turns.set(key, turn);
    turn.waiting++;
    return turn;
  }
}
