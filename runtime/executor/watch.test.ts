import { expect, test } from "vitest";
import { EventLog } from "#runtime/executor/event-log.ts";
import { deliver } from "#runtime/executor/watch.ts";
import { outputChunkBytes } from "#runtime/link/limits.ts";
import type { Watcher } from "#runtime/link/server.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

const clock = new VirtualClock();

const exit = { cause: "exited", exitCode: 0, outOfMemory: false, leftoverProcesses: 0, message: "" } as const;

function reader(stop = new AbortController()) {
  const received: number[] = [];
  const messages: number[] = [];
  let gate = Promise.withResolvers<void>();
  let open = true;
  const port: Watcher = {
    write(events) {
      messages.push(events.length);
      received.push(...events.map((event) => event.seq));
      return open;
    },
    drained: () => gate.promise,
    cancelled: stop.signal,
  };
  return {
    port,
    received,
    messages,
    stop,
    close() {
      open = false;
      gate = Promise.withResolvers();
    },
    drain() {
      open = true;
      gate.resolve();
    },
  };
}

test("batches available events, sends later ones as they arrive, and stops at the exit", async () => {
  const log = new EventLog(1e6, () => {});
  log.started(1);
  log.output(1, "stdout", new Uint8Array(3));
  const { port, received, messages } = reader();
  const end = deliver(log, 0, port, () => true, clock);
  expect(messages).toEqual([2]);
  log.exited(2, exit);
  expect(await end).toBe("complete");
  expect(received).toEqual([1, 2, 3]);
});

test("a reader under backpressure gets nothing more until it has drained", async () => {
  const log = new EventLog(1e6, () => {});
  const slow = reader();
  slow.close();
  log.started(1);
  const end = deliver(log, 0, slow.port, () => true, clock);
  log.exited(2, exit);
  await Promise.resolve();
  expect(slow.received).toEqual([1]);
  slow.drain();
  expect(await end).toBe("complete");
  expect(slow.received).toEqual([1, 2]);
});

test("releases a reader that disconnects while the execution is idle", async () => {
  const log = new EventLog(1e6, () => {});
  const { port, stop } = reader();
  const end = deliver(log, 0, port, () => true, clock);
  stop.abort();
  expect(await end).toBe("gone");
});

test("releases a reader whose execution is forgotten", async () => {
  const log = new EventLog(1e6, () => {});
  let known = true;
  const end = deliver(log, 0, reader().port, () => known, clock);
  known = false;
  log.wake();
  expect(await end).toBe("gone");
});

test("a second reader overtakes the first by acknowledging events that the first was not sent", async () => {
  const log = new EventLog(1e6, () => {});
  const slow = reader();
  slow.close();
  log.started(1);
  const first = deliver(log, 0, slow.port, () => true, clock);
  log.output(1, "stdout", new Uint8Array(1));
  log.output(1, "stdout", new Uint8Array(1));
  log.exited(2, exit);
  expect(await deliver(log, 4, reader().port, () => true, clock)).toBe("complete");
  slow.drain();
  expect(await first).toBe("overtaken");
});

test("reading from a sequence number acknowledges the earlier events", async () => {
  const log = new EventLog(1e6, () => {});
  log.started(1);
  log.exited(2, exit);
  await deliver(log, 2, reader().port, () => true, clock);
  expect(log.firstSeq).toBe(2);
});

test("small chunks in quick succession are batched until a short delay or a size limit", async () => {
  const time = new VirtualClock();
  const log = new EventLog(1e6, () => {});
  const { port, received, messages } = reader();
  log.started(1);
  const end = deliver(log, 0, port, () => true, time);
  let written = 0;
  const write = async (size: number) => {
    log.output(1, written++ % 2 === 0 ? "stdout" : "stderr", new Uint8Array(size)); // each write is a separate event
    await time.settle();
  };

  for (let piece = 0; piece < 3; piece++) await write(10);
  expect(messages).toEqual([1]);
  await time.elapse(5);
  expect(messages).toEqual([1, 3]);
  await write(10);
  await write(270_000);
  expect(messages).toEqual([1, 3, 2]);
  await time.elapse(1000);
  await write(10); // long after the last message nothing is held back
  expect(messages).toEqual([1, 3, 2, 1]);
  await write(10);
  log.exited(2, exit);
  expect(await end).toBe("complete");
  expect(messages).toEqual([1, 3, 2, 1, 2]);
  expect(received).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(time.pending).toBe(0);
});

test("the response to input is not delayed, but the output that continues after it is batched", async () => {
  const time = new VirtualClock();
  const log = new EventLog(1e6, () => {});
  const { port, messages, stop } = reader();
  log.started(1);
  const end = deliver(log, 0, port, () => true, time);
  for (const expected of [7, 13]) {
    log.noteInput();
    for (let n = 0; n < 10; n++) {
      log.output(1, n % 2 === 0 ? "stdout" : "stderr", new Uint8Array(10));
      await time.settle();
    }

    expect(messages.filter((events) => events === 1)).toHaveLength(expected);
    await time.elapse(5);
    expect(messages.at(-1)).toBe(4);
  }

  stop.abort();
  expect(await end).toBe("gone");
});

test("output that fills the pipe is batched even after a silence, but not until the program pauses", async () => {
  const time = new VirtualClock();
  const log = new EventLog(3 * outputChunkBytes, () => {});
  const { port, messages, stop } = reader();
  const end = deliver(log, 0, port, () => true, time);
  const write = async () => {
    log.output(1, "stdout", new Uint8Array(outputChunkBytes));
    await time.settle();
  };

  await write();
  expect(messages).toEqual([]);
  await time.elapse(5);
  expect(messages).toEqual([1]);
  await write();
  await write();
  expect(messages).toEqual([1, 2]);
  stop.abort();
  expect(await end).toBe("gone");
});
