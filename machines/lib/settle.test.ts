import { expect, test } from "vitest";
import { assign, emit, setup } from "xstate";
import { maxSteps, settle, step, UnsettledError } from "./settle.ts";

const counter = setup({
  types: {
    context: {} as { count: number },
    events: {} as { type: "ADD"; by: number } | { type: "ASK" } | { type: "NOTHING" },
    emitted: {} as { type: "added"; count: number } | { type: "asked" },
  },
}).createMachine({
  id: "counter",
  context: { count: 0 },
  initial: "Open",
  states: {
    Open: {
      on: {
        ADD: {
          guard: ({ context, event }) => context.count + event.by <= 100,
          actions: [
            assign(({ context, event }) => ({ count: context.count + event.by })),
            emit(({ context }) => ({ type: "added", count: context.count })),
          ],
        },
        ASK: { actions: emit({ type: "asked" }) },
      },
    },
  },
});

const add = { type: "ADD", by: 1 } as const;
const ask = { type: "ASK" } as const;
const start = counter.resolveState({ value: "Open", context: { count: 0 } });

test("settle continues until the observer has no event, and collects the effects in order", () => {
  const settled = settle({
    machine: counter,
    snapshot: start,
    observe: ({ context }) => (context.count < 3 ? add : undefined),
  });
  expect(settled.snapshot.context.count).toBe(3);
  expect(settled.effects).toEqual([1, 2, 3].map((count) => ({ type: "added", count })));
  expect(settled.changed).toBe(true);
});

test("an observer without an event changes nothing", () => {
  const settled = settle({ machine: counter, snapshot: start, observe: () => undefined });
  expect(settled).toEqual({ snapshot: start, effects: [], changed: false, taken: [] });
  expect(settled.snapshot).toBe(start);
});

test("an event that a guard rejects ends the pass with the same reference", () => {
  const settled = settle({ machine: counter, snapshot: start, observe: () => ({ ...add, by: 101 }) });
  expect(settled.snapshot).toBe(start);
  expect(settled.changed).toBe(false);
});

test("an event without a transition changes nothing", () => {
  expect(step(counter, start, { type: "NOTHING" })).toEqual({
    snapshot: start,
    effects: [],
    changed: false,
    taken: [],
  });
});

test("an event that only requests an effect is sent once, and the status is not written", () => {
  const settled = settle({ machine: counter, snapshot: start, observe: () => ask });
  expect(settled).toEqual({ snapshot: start, effects: [{ type: "asked" }], changed: false, taken: [] });
});

test("an observer that never ends is reported with its events", () => {
  const run = () => settle({ machine: counter, snapshot: start, observe: () => add });
  expect(run).toThrow(UnsettledError);
  expect(run).toThrow(/the counter statechart does not settle: (ADD, ){8}ADD;/);
});

test("the maximum number of events does not cause an error", () => {
  const settled = settle({
    machine: counter,
    snapshot: start,
    observe: ({ context }) => (context.count < maxSteps ? add : undefined),
  });
  expect(settled.snapshot.context.count).toBe(maxSteps);
});

test("the input snapshot is never modified", () => {
  const frozen = counter.resolveState({ value: "Open", context: Object.freeze({ count: 0 }) });
  step(counter, frozen, add);
  expect(frozen.context.count).toBe(0);
});
