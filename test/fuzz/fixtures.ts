import fc from "fast-check";
import { defineTarget, type Target } from "./target.ts";

const fixture = (name: string, check: (input: number) => string, timeLimitMs?: number): Target =>
  defineTarget({
    name,
    holds: "nothing happens",
    outcomes: ["done"],
    inputs: fc.nat({ max: 1000 }),
    check,
    ...(timeLimitMs !== undefined && { timeLimitMs }),
  });

/** Targets with each possible outcome, for testing the harness itself. */
export const targets: readonly Target[] = [
  fixture("sound", () => "done"),
  fixture("wrong", (input) => {
    if (input > 100) throw new Error("too many");
    return "done";
  }),
  fixture("endless", (input) => {
    while (input > 500);
    return "done";
  }),
  fixture("hungry", (input) => {
    const retained: number[][] = [];
    while (input > 500) retained.push(Array.from({ length: 10_000 }, () => Math.random()));
    return "done";
  }),
  fixture(
    "slow",
    (input) => {
      const startedAt = process.threadCpuUsage().user;
      while (input > 900 && process.threadCpuUsage().user - startedAt < 60_000);
      return "done";
    },
    50,
  ),
];
