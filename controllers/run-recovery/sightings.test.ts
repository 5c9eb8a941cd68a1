import { expect, test } from "vitest";
import { Sightings } from "./sightings.ts";

const running = (attempt: number) => ({
  metadata: { name: "a", uid: "u" },
  status: { phase: "Running" as const, attempt },
});

test.each([undefined, { phase: "Succeeded" as const, attempt: 2 }])(
  "an attempt counts from when it is first observed, and is forgotten at %j",
  (end) => {
    const sightings = new Sightings();
    for (const [now, attempt] of [1, 2, 2].entries()) sightings.note("u", running(attempt).status, now);
    expect([sightings.since(running(1)), sightings.since(running(2))]).toEqual([undefined, 1]);
    sightings.note("u", end, 3);
    expect(sightings.since(running(2))).toBeUndefined();
  },
);
