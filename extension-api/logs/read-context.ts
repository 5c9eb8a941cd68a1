import type { Clock } from "#system/ports.ts";
import type { Backfill } from "./backfill.ts";
import type { LogSources } from "./open-log.ts";
import type { Runs } from "./ports.ts";
import type { RunView } from "./view.ts";
import type { Wakeup } from "./wakeup.ts";

export interface ReaderDeps extends LogSources {
  readonly runs: Runs;
  readonly clock: Clock;
}

/** What the parts of a reader share for one request. */
export interface ReadContext {
  readonly deps: ReaderDeps;
  readonly view: RunView;
  /** Older records are left out. */
  readonly sinceMs: number;
  readonly follows: boolean;
  readonly signal: AbortSignal;
  readonly wakeup: Wakeup;
  readonly backfill: Backfill;
}
