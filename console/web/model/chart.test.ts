import { expect, test } from "vitest";
import { lifecycle } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { nextMoves, passedStates } from "#machines/lib/reach.ts";
import { layOutChart } from "./chart.ts";

const run = describe(lifecycle("run").machine);
const job = describe(lifecycle("job").machine);

test("only states that every way leads through count as passed", () => {
  expect(passedStates(run, run.initial)).toEqual([]);
  expect(passedStates(run, "Running")).toEqual(["Pending", "Scheduled"]);
  // A Run may be cancelled before it has a place.
  expect(passedStates(run, "Cancelled")).toEqual(["Pending"]);
  // A step can only end badly when the job runs.
  expect(passedStates(job, "Failed", "StepFailed")).toEqual(["Waiting", "Queued", "Running"]);
});

test("a state that does not exist is after nothing", () => {
  expect(passedStates(run, "Elsewhere")).toEqual([]);
});

test("the way is drawn with what was seen, and what can still come", () => {
  const { states, moves, width, height } = layOutChart(run, "Running", undefined, ["Running"]);
  const standing = Object.fromEntries(states.map((state) => [state.name, state.standing]));
  expect(standing).toMatchObject({ Pending: "passed", Scheduled: "passed", Running: "now", Succeeded: "ahead" });
  expect(moves.filter(({ isTaken }) => isTaken).map(({ from, to }) => `${from} ${to}`)).toEqual([
    "Pending Scheduled",
    "Scheduled Running",
  ]);
  for (const { x, y } of states) expect(x >= 0 && y >= 0 && x < width && y < height).toBe(true);
});

test("whoever can send the next event is named", () => {
  const next = nextMoves(run, "Pending");
  expect(next.map(({ to }) => to)).toContain("Scheduled");
  expect(next.every(({ writers, moves }) => moves && writers.length > 0)).toBe(true);
});
