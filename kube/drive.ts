import type { Outcome } from "#kube/outcome.ts";
import { byDeadline, done, retry } from "#kube/outcome.ts";
import { type PassTimer, passTime } from "#kube/pass-time.ts";
import type { Clock } from "#kube/ports.ts";
import { isConflict, isNotFound } from "#kube/transport.ts";
import { type Lanes, runLanes } from "./lanes.ts";

/** The result of a pure step over the observed state. */
export interface Step<Status, Effect> {
  /** Whether `status` differs from the stored status. False if the statechart kept its state. */
  readonly changed: boolean;
  readonly status: Status;
  /** The effects are idempotent. If this pass does not perform them, the next pass derives them again from the stored status. */
  readonly effects: readonly Effect[];
}

export interface Drive<Seen, Status, Effect> {
  /** Reads everything that the decision needs from caches. No other step reads. Returns undefined if the object does not exist. */
  gather(): Seen | undefined | Promise<Seen | undefined>;
  /** Observes and steps the statechart until it settles. It is pure, and a long step yields along the way. */
  step(seen: Seen, time: PassTimer): Step<Status, Effect> | Promise<Step<Status, Effect>>;
  /**
   * Writes the status once, with the observed resourceVersion, and records the response in the cache. This write is the claim,
   * so effects may run only after it.
   */
  persist(seen: Seen, status: Status): Promise<void>;
  run(effect: Effect, seen: Seen): Promise<void>;
  /** Determines which effects may run concurrently. Without it, effects run sequentially and stop at the first failure. */
  readonly lanes?: Lanes<Effect>;
  /** Requests another pass for a reason other than a deadline, such as a stale cache. */
  nextWake?(status: Status, seen: Seen): Outcome;
}

/**
 * Runs one pass: gather, step, persist, effects. On a conflict, the results are discarded and the next pass starts from fresh
 * objects. If an effect fails, the pass is retried. The next pass starts at the earliest deadline that the step asked about.
 */
export async function drive<Seen, Status, Effect>(
  shape: Drive<Seen, Status, Effect>,
  clock: Clock,
  signal?: AbortSignal,
): Promise<Outcome> {
  const seen = await shape.gather();
  if (seen === undefined) return done;
  const time = passTime(clock.now());
  const stepped = shape.step(seen, time);
  const { changed, status, effects } = stepped instanceof Promise ? await stepped : stepped;
  if (signal?.aborted) return retry(signal.reason);
  if (changed) {
    try {
      await shape.persist(seen, status);
    } catch (error) {
      if (isConflict(error)) return retry(error);
      // The object was deleted in the meantime. A new object with the same name triggers its own pass.
      if (isNotFound(error)) return done;
      throw error;
    }
  }
  const lanes = shape.lanes ?? { laneOf: () => "", limit: 1 };
  let failure: unknown;
  try {
    await runLanes(effects, lanes, async (effect) => {
      // A process that has lost the lease or is stopping leaves the rest to the next leader.
      if (!signal?.aborted) await shape.run(effect, seen);
    });
  } catch (error) {
    failure = error;
  }
  if (signal?.aborted) return retry(signal.reason);
  const wake = shape.nextWake?.(status, seen) ?? done;
  // After a failed effect, an immediate pass would only repeat the failure without backoff.
  const outcome =
    failure === undefined ? wake : retry(failure, wake.kind === "after" && wake.ms > 0 ? wake.ms : undefined);
  return byDeadline(outcome, time.nextDeadline(), clock.now());
}
