/** Helpers for the conformance checks. */
import assert from "node:assert/strict";
import type {
  ExecutionEvent,
  ExecutionExit,
  ExecutionId,
  ExecutionSummary,
  ExecutorClient,
} from "#runtime/executor-client.ts";
import { systemClock } from "#system/clock.ts";
import { type Clock, sleep } from "#system/ports.ts";

/** All events of an execution from `fromSeq` on. */
export async function eventsOf(client: ExecutorClient, id: ExecutionId, fromSeq = 0): Promise<ExecutionEvent[]> {
  const events: ExecutionEvent[] = [];
  await client.watch(id, fromSeq, (event) => {
    events.push(event);
  });
  return events;
}

/** Returns the exit event of an execution, and asserts that it occurs once and comes last. */
export function exitOf(events: readonly ExecutionEvent[]): ExecutionExit {
  const exits = events.filter((event) => event.kind === "exited");
  assert.equal(exits.length, 1, "exactly one exited event");
  const last = events.at(-1);
  assert.ok(last?.kind === "exited", "the exited event is the last");
  return last.exit;
}

export function outputOf(events: readonly ExecutionEvent[], stream: "stdout" | "stderr" = "stdout"): Buffer {
  return Buffer.concat(
    events.flatMap((event) => (event.kind === "output" && event.stream === stream ? [event.bytes] : [])),
  );
}

export async function find(client: ExecutorClient, id: ExecutionId): Promise<ExecutionSummary | undefined> {
  return (await client.list()).find((entry) => entry.runUid === id.runUid && entry.attempt === id.attempt);
}

/** Polls until the condition holds. */
export async function until(
  description: string,
  holds: () => Promise<boolean>,
  clock: Clock = systemClock,
): Promise<void> {
  const deadline = clock.monotonic() + 10_000;
  while (!(await holds())) {
    assert.ok(clock.monotonic() < deadline, `timed out after 10 s waiting until ${description}`);
    await sleep(clock, 5);
  }
}

/** Waits for the program's first output, which shows that its traps are set. */
export function untilFirstOutput(client: ExecutorClient, id: ExecutionId): Promise<void> {
  return until("the program has printed something", async () => ((await find(client, id))?.lastSeq ?? 0) >= 2);
}
