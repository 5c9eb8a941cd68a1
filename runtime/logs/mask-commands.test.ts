import fc from "fast-check";
import { expect, test } from "vitest";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { defaultLogLimits } from "./limits.ts";
import { secretPatterns } from "./masker.ts";
import { RunLog } from "./run-log.ts";

function arrange(capacity: number) {
  const sink = new MemorySink();
  const maskedValues: string[] = [];
  const onMasks = async (values: readonly string[]) =>
    maskedValues.push(...values) > capacity ? undefined : secretPatterns(maskedValues);
  const clock = new VirtualClock();
  const log = new RunLog({ runUid: "u", attempt: 1, sink, clock, limits: defaultLogLimits, secrets: [], onMasks });
  return { log, sink };
}

async function logged(text: string, size: number, capacity = 9) {
  const { log, sink } = arrange(capacity);
  for (let at = 0; at < text.length; at += size) await log.write("stdout", Buffer.from(text.slice(at, at + size)));
  await log.end();
  return sink.records.filter(({ last }) => !last);
}

test("a value is masked from the line that registers it onward, however the output is split", async () => {
  const text = "a::add\n::add-mask::horse%0Astaple \nhorse staple\n::add-mask::battery";
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: text.length }), async (size) => {
      const records = await logged(text, size);
      expect(records.map(({ message }) => message)).toEqual([
        "a::add",
        "::add-mask::*** ",
        "*** ***",
        "::add-mask::***",
      ]);
      expect(records[2]?.end).toBe(text.lastIndexOf("\n") + 1);
    }),
  );
});

test("output that can no longer be masked is withheld, with a notice", async () => {
  expect(await logged("::add-mask::horse\nhorse\n", 1, 0)).toMatchObject([{ stream: "system" }]);
});

test("earlier output of the same write appears before the notice that the rest is withheld", async () => {
  const { log, sink } = arrange(0);
  await log.write(
    "stdout",
    ["before\n", "::add-mask::horse\n", "horse\n"].map((text) => Buffer.from(text)),
  );
  expect(sink.records).toMatchObject([{ message: "before" }, { stream: "system" }]);
});

test("an unterminated last line that registers too much is also withheld with that notice", async () => {
  expect(await logged("before\n::add-mask::horse", 7, 0)).toMatchObject([{ message: "before" }, { stream: "system" }]);
});
