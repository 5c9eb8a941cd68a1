import { expect, test } from "vitest";
import { modelOf } from "./model.ts";
import { type Bounds, explore, summarize } from "./search.ts";
import { diamond, gate, matrix, movingJob, runbook } from "./workflows.ts";

const isFull = process.env.KRT_MODEL === "full";
/** A complete search can take hours on a busy machine. Zero disables the timeout. */
const timeoutMs = isFull ? 0 : 3_600_000;

const complete: Bounds = { actions: 2, lostPods: 1, crashes: 1 };
const actionAndCrash: Bounds = { actions: 1, lostPods: 0, crashes: 1 };
const lossAndCrash: Bounds = { actions: 0, lostPods: 1, crashes: 1 };

const cases = [
  {
    name: "a gate",
    scenario: gate,
    bounded: [
      { ...complete, actions: 1 },
      { actions: 2, lostPods: 0, crashes: 0 },
    ],
  },
  { name: "a job that moves", scenario: movingJob, bounded: [lossAndCrash] },
  { name: "a Retry from the failed step", scenario: runbook, bounded: [{ ...complete, actions: 1 }] },
  {
    name: "a Retry from the failed step of a job that moves",
    scenario: { ...runbook, givesNotice: true as const },
    bounded: [],
    full: { ...complete, actions: 1 },
  },
  { name: "a diamond", scenario: diamond, bounded: [actionAndCrash, lossAndCrash] },
  { name: "a matrix of two", scenario: matrix, bounded: [actionAndCrash, lossAndCrash] },
];

for (const { name, scenario, bounded, full = complete } of cases) {
  for (const bounds of isFull ? [full] : bounded) {
    const title = `${name} (WorkflowActions: ${bounds.actions}, lost Pods: ${bounds.lostPods}, crashes: ${bounds.crashes})`;
    test(`every interleaving of ${title} follows the rules`, { timeout: timeoutMs }, async () => {
      const exploration = await explore(modelOf(scenario), bounds);
      console.log(`${title}: ${summarize(exploration)}`);
      expect(exploration.counterexample, summarize(exploration)).toBeUndefined();
      // A workflow that fails at once would follow every rule.
      expect(exploration.states).toBeGreaterThan(1000);
    });
  }
}
