import { expect, test } from "vitest";
import type { AnyMachineSnapshot } from "xstate";
import { batchPhases } from "#api/kinds/batch.ts";
import { functionPhases } from "#api/kinds/function.ts";
import { workspacePhases } from "#api/kinds/persistent-workspace.ts";
import { workflowActionPhases } from "#api/kinds/workflow-action.ts";
import { runPhases } from "#api/runs/phases.ts";
import { workflowRunPhases } from "#api/workflows/phases.ts";
import { CelError, evaluateCel, optional } from "#apiserver/crd/cel.ts";
import { describe, type StatechartModel } from "#machines/lib/describe.ts";
import { step } from "#machines/lib/settle.ts";
import { transitionRule } from "#machines/lib/transition-rules.ts";
import { writerTables } from "#machines/lib/transition-table.ts";
import { statusRules } from "#machines/policies/status-rules.ts";
import { modelled } from "./models.ts";
import { drawnTransition, Replay } from "./replay.ts";
import { coveringPaths } from "./walk.ts";

interface Part {
  readonly phase: string;
  readonly attempt?: number;
}

/** Evaluates a write as the API server does. A rule that cannot be evaluated rejects the write. */
function evaluator(rule: string): (before: Part | undefined, after: Part) => boolean {
  return (before, after) => {
    try {
      return evaluateCel(rule, { self: after, oldSelf: optional(before) }) === true;
    } catch (error) {
      if (error instanceof CelError) return false;
      throw error;
    }
  };
}

const kinds = [
  { kind: "Run", statechart: "run", phases: runPhases },
  { kind: "Function", statechart: "function", phases: functionPhases },
  { kind: "Batch", statechart: "batch", phases: batchPhases },
  { kind: "PersistentWorkspace", statechart: "persistent-workspace", phases: workspacePhases },
  { kind: "WorkflowRun", statechart: "workflow-run", phases: workflowRunPhases },
  { kind: "WorkflowAction", statechart: "workflow-action", phases: workflowActionPhases },
] as const;

test.each(kinds)(
  "for every pair of phases of $kind, the rule matches the machine's behaviour",
  ({ kind, statechart, phases }) => {
    const lifecycle = modelled.find(({ name }) => name === statechart);
    if (lifecycle === undefined) throw new RangeError(statechart);

    // Collect every phase that events lead to from each phase, however it was reached, without consulting a model.
    const reached = new Set<string>();
    const paths = coveringPaths(lifecycle);
    for (const { start, prefix, tails } of paths) {
      const passed = new Set([String(start.value)]);
      let snapshot = start;
      for (const event of prefix) {
        const before = snapshot;
        snapshot = step(lifecycle.machine, before, event).snapshot;
        // A new attempt is validated by its number, not by the previous attempt's phase.
        if (isReopened(before, snapshot)) passed.clear();

        passed.add(String(snapshot.value));
      }

      for (const tail of tails) {
        const after = step(lifecycle.machine, snapshot, tail).snapshot;
        const to = String(after.value);
        if (isReopened(snapshot, after)) continue;

        for (const from of passed) reached.add(`${from} ${to}`);
      }
    }

    // A write may also leave the phase as it is.
    for (const state of Object.keys(lifecycle.machine.states)) reached.add(`${state} ${state}`);
    const together = closure(reached);
    const admits = evaluator(statusRules()[kind]?.rule ?? "");
    for (const from of phases) {
      for (const to of phases) {
        expect(admits({ phase: from }, { phase: to }), `${from} -> ${to}`).toBe(together.has(`${from} ${to}`));
      }
    }
  },
);

test.each(modelled)(
  "for every pair of phases and every writer of $name, the table matches the actual transitions",
  (lifecycle) => {
    // The machine's transitions, grouped by the writer that the oracle, not the statechart, assigns them to.
    const transitions = new Map<string, Set<string>>();
    const replay = new Replay(lifecycle);
    const note = (before: AnyMachineSnapshot, event: { readonly type: string }) => {
      const { snapshot: after, effects } = step(lifecycle.machine, before, event);
      if (drawnTransition(lifecycle.machine, before, event) === undefined || isReopened(before, after)) return after;

      const [from, to] = [before, after].map((snapshot) => replay.statusOf(snapshot));
      if (from === undefined || to === undefined) throw new RangeError("unreachable");

      const types = effects.map((effect) => (effect as { type: string }).type);
      for (const writer of lifecycle.oracle.writersOf({ before: from, event, after: to, effects: types })) {
        transitions.set(writer, (transitions.get(writer) ?? new Set()).add(`${from.phase} ${to.phase}`));
      }

      return after;
    };

    for (const { start, prefix, tails } of coveringPaths(lifecycle)) {
      const end = prefix.reduce((snapshot, event) => note(snapshot, event), start);
      for (const tail of tails) note(end, tail);
    }

    const tables = writerTables(replay.statechart);
    expect(Object.keys(tables).sort()).toEqual([...transitions.keys()].sort());
    const states = replay.statechart.states.map(({ name }) => name);
    for (const [writer, { moves }] of Object.entries(tables)) {
      const pairs = closure(
        new Set([...(transitions.get(writer) ?? []), ...states.map((state) => `${state} ${state}`)]),
      );
      for (const from of states) {
        for (const to of states) {
          expect(moves[from]?.includes(to), `${writer}: ${from} -> ${to}`).toBe(pairs.has(`${from} ${to}`));
        }
      }
    }
  },
);

/** Reports whether a transition left a terminal phase. */
const isReopened = (before: AnyMachineSnapshot, after: AnyMachineSnapshot): boolean =>
  before.hasTag("terminal") && !after.hasTag("terminal");

/** One write may contain several consecutive transitions. */
function closure(pairs: ReadonlySet<string>): Set<string> {
  const all = new Set(pairs);
  for (let size = 0; size !== all.size; ) {
    size = all.size;
    const list = [...all].map((pair) => pair.split(" "));
    for (const [a, b] of list) for (const [c, d] of list) if (b === c) all.add(`${a} ${d}`);
  }

  return all;
}

test.each(kinds)("a status of $kind begins as Pending", ({ kind, phases }) => {
  const admits = evaluator(statusRules()[kind]?.rule ?? "");
  for (const phase of phases) expect(admits(undefined, { phase }), phase).toBe(phase === "Pending");
});

test("the rule admits what the last release admitted, and rejects what neither release allows", () => {
  const model = modelled.find(({ name }) => name === "run");
  if (model === undefined) throw new RangeError("run");

  const before = { initial: "Pending", moves: { Scheduled: ["Frozen"], Frozen: ["Running"] }, reopens: {} };
  const admits = evaluator(transitionRule(describe(model.machine), before).rule);
  expect(admits({ phase: "Scheduled" }, { phase: "Frozen" })).toBe(true);
  expect(admits({ phase: "Frozen" }, { phase: "Running" })).toBe(true);
  expect(admits({ phase: "Scheduled" }, { phase: "Running" })).toBe(true);
  expect(admits({ phase: "Frozen" }, { phase: "Succeeded" })).toBe(false);
  expect(admits({ phase: "Running" }, { phase: "Frozen" })).toBe(false);
});

test("a reopening edge is admitted only with the next attempt", () => {
  const edge = {
    event: "GO",
    description: "",
    reasons: [],
    effects: [],
    changesState: true,
    writers: ["controller"],
  } as const;
  const statechart: StatechartModel = {
    guards: [],
    name: "sample",
    description: "",
    initial: "Pending",
    states: ["Pending", "Failed"].map((name) => ({ name, description: "", tags: [] })),
    transitions: [
      { ...edge, id: "1", from: "Pending", to: "Failed", reopens: false },
      { ...edge, id: "2", from: "Failed", to: "Pending", reopens: true },
    ],
  };
  const admits = evaluator(transitionRule(statechart).rule);
  const failed = { phase: "Failed", attempt: 1 };
  expect(admits(failed, { phase: "Pending", attempt: 2 })).toBe(true);
  expect(admits(failed, { phase: "Pending", attempt: 1 })).toBe(false);
  expect(admits(failed, { phase: "Pending", attempt: 3 })).toBe(false);
  expect(admits(failed, { phase: "Failed", attempt: 1 })).toBe(true);
});
