/** The phases that a status write may lead to. One write can cover several transitions of the statechart. */
export interface TransitionTable {
  /** The phase of a new status. */
  readonly initial: string;
  /** The phases that are reachable from each phase without reopening, including the phase itself. */
  readonly moves: Readonly<Record<string, readonly string[]>>;
  /** The phases that are reachable by one reopening transition, which increments `attempt`. Omits phases that have none. */
  readonly reopens: Readonly<Record<string, readonly string[]>>;
}
