import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { archiveSelectors, dayRange, hasInput, waitingGates } from "./list-filters.ts";

test("a range of days includes the whole last day in the local time zone", () => {
  expect(dayRange("2026-01-30", "2026-01-31")).toEqual([
    new Date(2026, 0, 30).getTime(),
    new Date(2026, 1, 1).getTime(),
  ]);
});

test("an invalid range of days is explained", () => {
  expect(dayRange("yesterday", "")).toBe('"yesterday" is not a date. Use the format YYYY-MM-DD.');
  expect(dayRange("2026-02-01", "2026-01-31")).toBe("The From date is after the To date.");
});

test("a search also asks the archive for the runs of Workflows whose own title matches", () => {
  const titled = (name: string, title: string) => ({
    metadata: { name, uid: name },
    spec: { name: title, "run-name": "Today", jobs: {} },
  });
  const workflows = [titled("etl", "Sales report"), titled("ci", "Tests"), titled("sales", "Sales")];
  expect(archiveSelectors({ q: " Sales" }, workflows)).toEqual(["search=sales", "spec.workflowRef.name=etl"]);
});

const metadata = { name: "run", uid: "run" };

test.each([
  ["branch=main", true],
  ["branch=mai", false],
  ["count=3", true],
  ["note=", true],
  ["MAI", true],
  ["count", true],
  ["other=main", false],
])("the input filter %s returns %s", (filter, expected) => {
  expect(hasInput({ metadata, spec: { inputs: { branch: "main", count: 3, note: "" } } }, filter)).toBe(expected);
});

test("the input filter uses the inputs of the latest retry", () => {
  const run: WorkflowRun = {
    metadata,
    spec: { inputs: { a: "old" } },
    status: { phase: "Running", inputs: { a: "new" } },
  };
  expect([hasInput(run, "a=old"), hasInput(run, "a=new")]).toEqual([false, true]);
});

test("a gate counts once for each caller, even if the owner references form a cycle", () => {
  const calledBy = (uid: string, owner: string): WorkflowRun => ({
    metadata: {
      name: uid,
      uid,
      ownerReferences: [{ apiVersion: "v1", kind: "WorkflowRun", name: owner, uid: owner, controller: true }],
    },
    spec: {},
  });
  const waiting: WorkflowRun = {
    ...calledBy("a", "b"),
    status: {
      phase: "Suspended",
      jobs: { ship: { phase: "Suspended", steps: [{ name: "ask", phase: "Suspended" }] } },
    },
  };
  const gates = waitingGates([waiting, calledBy("b", "c"), calledBy("c", "a"), calledBy("d", "a")]);
  expect([...gates].map(([uid, found]) => `${uid}: ${found.length}`)).toEqual(["a: 1", "b: 1", "c: 1"]);
});
