import { expect, test } from "vitest";
import { type AnyStateMachine, setup } from "xstate";
import { lifecycles } from "../index.ts";
import { stay } from "./observe.ts";
import { settleWith } from "./settle.ts";

const job = setup({
  types: {
    context: {} as { status: object },
    events: {} as { type: "SLOTS_SEEN"; free: number } | { type: "DUE" },
  },
}).createMachine({
  context: { status: {} },
  initial: "Queued",
  states: {
    Queued: {
      on: {
        SLOTS_SEEN: { guard: ({ event }) => event.free === 0, actions: stay },
        DUE: "Running",
      },
    },
    Running: {},
  },
});

const queued = job.resolveState({ value: "Queued", context: { status: {} } });
const observers = { DUE: () => ({}), SLOTS_SEEN: (free: number) => ({ free }) };

test("a transition that stays blocks the events that are declared after it, and causes no write", () => {
  expect(settleWith(job, queued, observers, 0)).toEqual({ snapshot: queued, effects: [], changed: false, taken: [] });
});

test("an event that no guard accepts does not block the next event", () => {
  expect(settleWith(job, queued, observers, 1).snapshot.value).toBe("Running");
});

test("every transition without a target has an action, such as stay", () => {
  const machines: AnyStateMachine[] = lifecycles.map(({ machine }) => machine);
  const forbidden = machines
    .flatMap((machine) => Object.values(machine.states))
    .flatMap((state) => [...state.transitions.values()].flat())
    .filter(({ target, actions }) => target === undefined && actions.length === 0);
  expect(forbidden.map(({ source, eventType }) => `${source.id} ${eventType}`)).toEqual([]);
});
