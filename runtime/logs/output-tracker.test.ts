import { expect, test } from "vitest";
import { outputChunkBytes, retainedBytes } from "#runtime/link/limits.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { defaultLogLimits } from "./limits.ts";
import { OutputTracker } from "./output-tracker.ts";
import { RunLog } from "./run-log.ts";

function setup() {
  const sink = new MemorySink();
  const printed = new OutputTracker(
    new RunLog({ runUid: "u", attempt: 1, sink, clock: new VirtualClock(), limits: defaultLogLimits, secrets: [] }),
  );
  /** @returns the last event that does not need to be replayed */
  async function take(seq: number, offset: number, text: string, stream: "stdout" | "stderr" = "stdout") {
    await printed.take({ kind: "output", seq, offset, stream, time: 0, bytes: Buffer.from(text) });
    return printed.upTo;
  }

  return {
    printed,
    sink,
    take,
    lines: () => sink.records.filter(({ stream }) => stream === "stdout").map(({ message }) => message),
  };
}

test("events are replayed from the event in which the open line began", async () => {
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
  await expect(take(6, 8, "gap")).rejects.toThrow("event 6 begins at byte 8, but byte 7 was expected");
});

test("lines stay intact when every event of a large output ends in the middle of a line", async () => {
  const { take, lines } = setup();
  const output = `${"x".repeat(99)}\n`.repeat(10_000);
  for (let at = 0, seq = 1; at < output.length; at += outputChunkBytes, seq++) {
    expect(await take(seq, at, output.slice(at, at + outputChunkBytes))).toBeGreaterThanOrEqual(seq - 1);
  }

  expect(new Set(lines())).toEqual(new Set(["x".repeat(99)]));
});

test("consecutive events are printed together, and replayed from the start of the open line", async () => {
  const { printed, sink } = setup();
  const output = (seq: number, offset: number, text: string, time: number) =>
    ({ kind: "output", seq, offset, stream: "stdout", time, bytes: Buffer.from(text) }) as const;
  await printed.take(output(1, 0, "a\nb", 0), true);
  await printed.take(output(2, 3, "\nc", 1), true);
  await printed.take(output(2, 3, "\nc", 1), true);
  expect([printed.upTo, sink.records]).toEqual([0, []]);
  await printed.take(output(3, 5, "c", 2));
  expect(printed.upTo).toBe(1);
  await printed.take(output(4, 6, "\n", 1000), true);
  await printed.take(output(5, 7, "d\n", 2000));
  expect(printed.upTo).toBe(5);
  const seconds = sink.records.map(({ message, time }) => `${message} ${Date.parse(time) / 1000}`);
  expect(seconds).toEqual(["a 0", "b 0", "cc 1", "d 2"]);
});

test("an open line does not block a program that prints a lot on its other stream", async () => {
  const { take, lines } = setup();
  await take(1, 0, "prompt");
  expect(await take(2, 0, `${"x".repeat(retainedBytes - outputChunkBytes)}\n`, "stderr")).toBe(2);
  expect(lines()).toEqual(["prompt"]);
});
