import { expect, test } from "vitest";
import { setup } from "xstate";
import { step } from "./settle.ts";
import { write } from "./write.ts";

interface Fields {
  readonly count?: number;
  readonly reason?: string;
}

const add = (fields: Fields, { by }: { by: number }): Fields => ({ ...fields, count: (fields.count ?? 0) + by });
const fail = (fields: Fields, { reason }: { reason: string }): Fields => ({ ...fields, reason });

const statecharts = setup({
  types: { context: {} as { status: Fields }, events: {} as { type: "ADD"; by: number } | { type: "FAIL" } },
});
const machine = statecharts.createMachine({
  context: { status: {} },
  initial: "Open",
  states: {
    Open: {
      on: { ADD: { actions: write(add) }, FAIL: { target: "Failed", actions: write(fail, { reason: "Asked" }) } },
    },
    Failed: {},
  },
});

test("a move receives the status, the event and the fields that the statechart adds", () => {
  const start = machine.resolveState({ value: "Open", context: { status: { count: 1 } } });
  const added = step(machine, start, { type: "ADD", by: 2 }).snapshot;
  expect(added.context.status).toEqual({ count: 3 });
  expect(step(machine, added, { type: "FAIL" }).snapshot.context.status).toEqual({ count: 3, reason: "Asked" });
});

test("a move that needs more than its event provides is a type error", () => {
  // @ts-expect-error FAIL has no `by`
  statecharts.createStateConfig({ on: { FAIL: { actions: write(add) } } });
  // @ts-expect-error ADD has no reason, and the statechart adds none
  statecharts.createStateConfig({ on: { ADD: { actions: write(fail) } } });
  expect(statecharts.createStateConfig({ on: { FAIL: { actions: write(fail, { reason: "Asked" }) } } })).toBeDefined();
});
