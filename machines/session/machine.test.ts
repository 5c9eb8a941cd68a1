import { expect, test } from "vitest";
import { resumption } from "../attempt/resumption.ts";
import { step } from "../lib/settle.ts";
import { newSession, type SessionEvent, sessionMachine } from "./machine.ts";

function after(...events: readonly SessionEvent[]) {
  let snapshot = newSession();
  const effects: unknown[] = [];
  for (const event of events) {
    const next = step(sessionMachine, snapshot, event);
    snapshot = next.snapshot;
    effects.push(...next.effects);
  }

  return { state: snapshot.value, effects };
}

test("the reason why a session ends is passed to the effect that ends it", () => {
  expect(after({ type: "ANNOUNCED" }, { type: "DRAIN", message: "enough" }, { type: "FINISHED" })).toEqual({
    state: "Drained",
    effects: [{ type: "finalize", message: "enough" }, { type: "complete" }],
  });
  expect(after({ type: "ANNOUNCED" }, { type: "EXPIRE", message: "nobody came" })).toEqual({
    state: "Expired",
    effects: [{ type: "expire", message: "nobody came" }],
  });
});

test("a session that is being drained does not expire", () => {
  const drained: SessionEvent[] = [{ type: "ANNOUNCED" }, { type: "DRAIN", message: "enough" }];
  expect(after(...drained, { type: "EXPIRE", message: "nobody came" }).state).toBe("Draining");
});

test("a restarted agent resumes a session only if the executor has not restarted", () => {
  const run = { phase: "Ready", startTime: "2025-07-06T12:00:00.000000Z" } as const;
  const claimed = Date.parse(run.startTime);
  expect(resumption(run, false, claimed - 1)).toEqual({ type: "RESUME", execution: "Known" });
  expect(resumption(run, true, claimed + 1)).toEqual({ type: "RESUME", execution: "Lost" });
});
