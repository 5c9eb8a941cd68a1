import { canStartWork, type RunState } from "./state.ts";
import { anyOf, type Predicate, type Task } from "./timeline.ts";

const cleanupMs = 5 * 60_000;

/** Returns a predicate that becomes true five minutes after `hasStarted`. A suspension does not count. */
export function cleanupLimit(run: RunState, hasStarted: Predicate): Predicate {
  const isCounting = canStartWork(run);
  function* count(): Task {
    yield hasStarted;
    for (let leftMs = cleanupMs; leftMs > 0; ) {
      yield isCounting;
      const since = run.time.now;
      yield anyOf(run.time.after(leftMs), () => !isCounting());
      leftMs -= run.time.now - since;
    }
  }
  return run.time.spawn(count());
}
