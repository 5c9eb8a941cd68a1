import { expect, test } from "vitest";
import { restoreRun } from "../run/machine.ts";
import { restoreStep } from "../step/machine.ts";
import { clip } from "./text.ts";

const rejected: Record<string, { status: unknown; error: string; want: string }> = {
  "a phase that this version does not know": {
    status: { phase: "Frozen" },
    error: "UnknownPhaseError",
    want: 'status.phase "Frozen" is not a state of the run statechart (Pending, Scheduled, Running, Ready, Finalizing, Paused, Succeeded, Failed, Timeout, Cancelled); the status was written by a newer version of kruntimes',
  },
  "no phase": {
    status: {},
    error: "MalformedStatusError",
    want: "status.phase of the run statechart must be a string, found undefined",
  },
  "no object": {
    status: "Running",
    error: "MalformedStatusError",
    want: 'status of the run statechart must be an object, found "Running"',
  },
  "a count that is not a number": {
    status: { phase: "Running", attempt: "1" },
    error: "MalformedStatusError",
    want: 'status.attempt of the run statechart must be a non-negative integer, found "1"',
  },
  "an invalid timestamp": {
    status: { phase: "Pending", nextAttemptTime: "soon" },
    error: "MalformedStatusError",
    want: 'status.nextAttemptTime of the run statechart must be an RFC 3339 time, found "soon"',
  },
  "conditions without a status": {
    status: { phase: "Pending", conditions: [{ type: "Scheduled" }] },
    error: "MalformedStatusError",
    want: "status.conditions of the run statechart must be a list of conditions with type, status, reason, message and lastTransitionTime",
  },
};

// Accepts a status as raw JSON, because these tests violate its type.
const restoreAny: (status: unknown) => unknown = (status) => restoreRun(status as Parameters<typeof restoreRun>[0]);

test.each(Object.entries(rejected))("%s is rejected", (_, { status, error, want }) => {
  expect(() => restoreAny(status)).toThrow(
    expect.objectContaining({ name: error, message: expect.stringContaining(want) }),
  );
});

test("a step without a name is rejected", () => {
  const nameless: unknown = { phase: "Waiting" };
  expect(() => restoreStep(nameless as Parameters<typeof restoreStep>[0])).toThrow(
    "status.name of the step statechart must be a string, found undefined",
  );
});

test("a long message keeps its beginning and is marked as truncated", () => {
  expect(clip("short")).toBe("short");
  const clipped = clip("x".repeat(5000));
  expect(clipped).toHaveLength(4096);
  expect(clipped.endsWith("x…")).toBe(true);
});
