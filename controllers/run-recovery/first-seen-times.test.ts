import { expect, test } from "vitest";
import { FirstSeenTimes } from "./first-seen-times.ts";

const running = (attempt: number) => ({
  metadata: { name: "a", uid: "u" },
  status: { phase: "Running" as const, attempt },
});

test.each([undefined, { phase: "Succeeded" as const, attempt: 2 }])(
  "an attempt counts from when it is first observed, and is forgotten at %j",
  (end) => {
    const firstSeenTimes = new FirstSeenTimes();
    for (const [now, attempt] of [1, 2, 2].entries()) firstSeenTimes.note("u", running(attempt).status, now);
    expect([firstSeenTimes.since(running(1)), firstSeenTimes.since(running(2))]).toEqual([undefined, 1]);
    firstSeenTimes.note("u", end, 3);
    expect(firstSeenTimes.since(running(2))).toBeUndefined();
  },
);
