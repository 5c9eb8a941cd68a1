/** Tests the acknowledgements between the executor's event log and the agent's log of a Run. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { recordBytes } from "#api/logs/record.ts";
import { EventLog } from "#runtime/executor/event-log.ts";
import type { OutputStream } from "#runtime/executor-client.ts";
import { outputChunkBytes, retainedBytes } from "#runtime/link/limits.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { OutputTracker } from "#runtime/logs/output-tracker.ts";
import { RunLog } from "#runtime/logs/run-log.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import type { Channel } from "./channel.ts";
import { RemoteExecutor } from "./remote-executor.ts";

type Write = readonly [stream: OutputStream, text: string];

const exit = { cause: "exited", exitCode: 0, outOfMemory: false, leftoverProcesses: 0, message: "" } as const;

/** @param messageBytes how much of the available output is sent in one message */
async function expectAllPrinted(writes: readonly Write[], messageBytes: number): Promise<void> {
  const events = new EventLog(retainedBytes, () => {});
  const left = writes.toReversed();
  const channel = {
    call: async (_: unknown, { seq }: { seq: number }) => events.acknowledge(seq),
    async *watch() {
      for (let seq = 1; !events.ended || seq <= events.lastSeq; ) {
        while (!events.full && !events.ended) {
          const write = left.pop();
          if (write === undefined) events.exited(0, exit);
          else events.output(1e6 - 3 * left.length, write[0], Buffer.from(write[1]));
        }

        const next = events.read(seq, messageBytes);
        if (next.length === 0) throw new Error("the program is paused for good");

        seq += next.length;
        yield next;
      }
    },
  } as unknown as Channel;
  const id = { runUid: "u", attempt: 1 };
  const sink = new MemorySink();
  const log = new RunLog({ ...id, sink, clock: new VirtualClock(), limits: defaultLogLimits, secrets: [] });
  const printed = new OutputTracker(log);
  await new RemoteExecutor(channel).watch(id, 1, printed.take.bind(printed), undefined, () => printed.upTo);
  await log.end();
  for (const name of ["stdout", "stderr"]) {
    const records = sink.records.filter(({ stream }) => stream === name);
    const written = writes.filter(([stream]) => stream === name).map(([, text]) => text);
    expect(Buffer.concat(records.map(recordBytes)).toString() === written.join("")).toBe(true);
  }
}

const line = `${"x".repeat(1999)}\n`;

test("a program continues after a long unterminated line and a lot of output on its other stream", async () => {
  const lines = Array.from({ length: 5 }, (): Write => ["stderr", line.repeat(32)]);
  await expectAllPrinted([["stdout", "y".repeat(outputChunkBytes)], ...lines], 1);
});

test("no output or message batching pauses a program permanently", async () => {
  const burst = fc
    .tuple(
      fc.constantFrom<OutputStream>("stdout", "stderr"),
      fc.constantFrom(line, "y", line.repeat(32), `${line.repeat(32)}y`, "y".repeat(outputChunkBytes)),
      fc.constantFrom(1, 30_000, 100_000, 300_000),
    )
    .map(([stream, text, bytes]) =>
      Array.from({ length: Math.ceil(bytes / (text.length + 1000)) }, (): Write => [stream, text]),
    );
  await fc.assert(
    fc.asyncProperty(fc.array(burst, { maxLength: 6 }), fc.constantFrom(1, 50_000, retainedBytes), (bursts, bytes) =>
      expectAllPrinted(bursts.flat(), bytes),
    ),
    { numRuns: 60 },
  );
});
