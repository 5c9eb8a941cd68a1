import { setImmediate as turn } from "node:timers/promises";
import type { VirtualClock } from "#system/testing/virtual-clock.ts";

/** The number of event loop turns in which all immediate work finishes. */
const eventLoopTicks = 30;

/** Advances time one timer at a time until the condition holds. Fails after the given virtual milliseconds. */
export async function until(
  clock: VirtualClock,
  holds: () => boolean | Promise<boolean>,
  ms = 3_600_000,
): Promise<void> {
  const limit = clock.now() + ms;
  for (;;) {
    for (let n = 0; n < eventLoopTicks; n++) await turn();
    if (await holds()) return;
    if (clock.now() > limit || !clock.runNext()) throw new Error("it does not get there");
  }
}
