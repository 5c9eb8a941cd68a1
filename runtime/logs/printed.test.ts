import { expect, test } from "vitest";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { acknowledgeEveryBytes } from "#runtime/proto/limits.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { defaultLogLimits } from "./limits.ts";
import { Printed } from "./printed.ts";
import { RunLog } from "./run-log.ts";

function setup() {
  const sink = new MemorySink();
  const printed = new Printed(
    new RunLog({ runUid: "u", attempt: 1, sink, clock: new VirtualClock(), limits: defaultLogLimits, secrets: [] }),
  );
  /** @returns the last event that need not come again */
  async function take(seq: number, offset: number, text: string, stream: "stdout" | "stderr" = "stdout") {
    await printed.take({ kind: "output", seq, offset, stream, time: 0, bytes: Buffer.from(text) });
    return printed.upTo;
  }
  return { take, lines: () => sink.records.filter(({ stream }) => stream === "stdout").map(({ message }) => message) };
}

test("events have to come again from the one in which the open line began", async () => {
  const { take, lines } = setup();
  expect([
    await take(1, 0, "a\n"),
    await take(2, 2, "b"),
    await take(3, 3, "c"),
    await take(4, 4, "\nd"),
    await take(5, 6, "\n"),
  ]).toEqual([1, 1, 1, 3, 5]);
  await take(5, 6, "\n");
  expect(lines()).toEqual(["a", "bc", "d"]);
  await expect(take(6, 8, "gap")).rejects.toThrow("event 6 begins at byte 8, and not 7");
});

test("a line that stays open does not hold up a program that prints a lot elsewhere", async () => {
  const { take, lines } = setup();
  await take(1, 0, "prompt");
  expect(await take(2, 0, `${"x".repeat(acknowledgeEveryBytes)}\n`, "stderr")).toBe(2);
  expect(lines()).toEqual(["prompt"]);
});
