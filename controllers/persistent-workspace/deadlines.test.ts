import { expect, test } from "vitest";
import { nextDeadline } from "./deadlines.ts";
import type { Seen } from "./observe.ts";

test.each(["Lost", "Released"] as const)(
  "a %s workspace that was never bound has no deadline for its Runs",
  (phase) => {
    const seen: Seen = {
      workspace: { metadata: { name: "w", uid: "w" }, spec: { runtime: "bash" } },
      runtimeExists: true,
      candidates: [],
      areOutdated: false,
      awaitsMorePods: () => false,
      podNamed: () => undefined,
      activeRuns: 0,
      lastCompletion: 1000,
      usageDue: 0,
    };
    const deadlines = [0, 1].map((activeRuns) => nextDeadline({ ...seen, activeRuns }, { phase }, 60_000));
    expect(deadlines).toEqual([undefined, undefined]);
  },
);
