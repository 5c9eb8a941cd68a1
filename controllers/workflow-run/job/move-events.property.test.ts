import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { forAll, keyOfTable } from "#test/support/for-all.ts";
import { moveEvents } from "./move-events.ts";

const first = { reason: "Rollout", saveTime: "" } as const;
const last = { reason: "NodeDrain", saveTime: "" } as const;

/** Each change of a job, with the Event that it causes. */
const changes = {
  none: [{ moves: [first] }, { moves: [first] }, undefined],
  "is stuck": [{}, { cannotMove: "full" }, "Warning .*cannot leave its Pod: full"],
  "stays stuck": [{ cannotMove: "full" }, { cannotMove: "full" }, undefined],
  "is no longer stuck": [{ cannotMove: "full" }, {}, undefined],
  leaves: [{}, { savedFiles: "a", moves: [first, last, last] }, "Normal .*released its Pod \\(NodeDrain\\)"],
  arrives: [{ savedFiles: "a" }, { moves: [last] }, "Normal .*on a new Pod$"],
  "arrives on another image": [{ savedFiles: "a" }, { moves: [{ ...last, previousImage: "old" }] }, "no longer old$"],
  "is retried from its archive": [{}, { savedFiles: "a" }, undefined],
} satisfies Record<string, [Partial<JobStatus>, Partial<JobStatus>, string | undefined]>;

test("each of the first four jobs that move or fail to move causes one Event", () =>
  forAll(fc.array(keyOfTable(changes), { maxLength: 12, size: "max" }), 60, (list) => {
    const statusAt = (side: 0 | 1) => ({
      phase: "Running" as const,
      jobs: Object.fromEntries(
        list.map((name, n) => [`job-${n}`, { phase: "Running" as const, ...changes[name][side] }]),
      ),
    });

    const expected = list.flatMap((name) => changes[name][2] ?? []).slice(0, 4);
    expect(moveEvents(statusAt(0), statusAt(1)).map(({ type, message }) => `${type} ${message}`)).toEqual(
      expected.map((pattern) => expect.stringMatching(pattern)),
    );
  }));
