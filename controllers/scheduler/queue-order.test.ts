import fc from "fast-check";
import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { queueOf } from "#api/runs/queue-order.ts";
import { Queue } from "./queue.ts";
import { makeRun } from "./testing/builders.ts";
import { workloadOf } from "./workload.ts";

const namesOf = (runs: readonly Run[]) => runs.map(({ metadata }) => metadata.name);

test("the order that users see is the order in which the scheduler starts the Runs", () => {
  const options = fc.record({
    submitter: fc.constantFrom("ann", "bo", "cy"),
    group: fc.constantFrom("", "one", "two"),
    sequence: fc.nat(2),
    spec: fc.record({ priority: fc.nat(1) }),
  });
  const property = fc.property(fc.array(options, { maxLength: 20, size: "max" }), (all) => {
    const runs = all.map((each, created) => makeRun(`run-${created}`, { ...each, created }));
    const queue = new Queue();
    for (const [arrival, run] of runs.entries()) queue.add(workloadOf(run, arrival), 0);

    const started: string[] = [];
    for (let entry = queue.next(); entry !== undefined; entry = queue.next()) {
      started.push(entry.run.name);
      queue.notePlaced(entry, "pod", 16);
      queue.remove(entry.run.uid);
    }

    expect(namesOf(queueOf(runs.toReversed(), 0))).toEqual(started);
  });
  fc.assert(property);
});

test("a paused session is not queued, a backoff comes last, and a user whose Run has just started waits a turn", () => {
  const later = "2026-01-01T00:01:00Z";
  const runs = [
    makeRun("paused", { status: { phase: "Paused" } }),
    makeRun("retried", { status: { nextAttemptTime: later } }),
    makeRun("running", { submitter: "ann", status: { phase: "Running", startTime: later } }),
    makeRun("of-ann", { submitter: "ann", created: 1 }),
    makeRun("of-bo", { submitter: "bo", created: 2 }),
  ];
  expect(namesOf(queueOf(runs, 0))).toEqual(["of-bo", "of-ann", "retried"]);
});
