import { expect, test } from "vitest";
import type { TransitionTable, WriterTables } from "./transition-table.ts";
import { uniteTables, uniteWriters } from "./union.ts";

const now: TransitionTable = {
  initial: "Pending",
  moves: { Pending: ["Pending", "Running"], Running: ["Running", "Done"], Done: ["Done"] },
  reopens: {},
};
const before: TransitionTable = {
  initial: "Pending",
  moves: { Pending: ["Pending", "Waiting"], Waiting: ["Waiting", "Running"], Running: ["Running", "Pending"] },
  reopens: { Done: ["Pending"] },
};

test("without a previous release, only the current statechart applies", () => {
  expect(uniteTables(now, undefined)).toBe(now);
  const writers: WriterTables = { agent: { moves: now.moves, reopens: {} } };
  expect(uniteWriters(writers, undefined)).toEqual(writers);
});

test("the transitions of both releases are allowed, including removed phases", () => {
  expect(uniteTables(now, before)).toEqual({
    initial: "Pending",
    moves: {
      Pending: ["Pending", "Running", "Waiting"],
      Running: ["Running", "Done", "Pending"],
      Done: ["Done"],
      Waiting: ["Waiting", "Running"],
    },
    reopens: { Done: ["Pending"] },
  });
});

test("an unchanged statechart gives the same table, in the same order", () => {
  expect(JSON.stringify(uniteTables(now, now))).toBe(JSON.stringify(now));
});

test("a writer keeps its previous transitions, even if it has none in the current release", () => {
  const writerTableOf = (table: TransitionTable) => ({ moves: table.moves, reopens: table.reopens });
  const united = uniteWriters(
    { controller: writerTableOf(now) },
    { controller: writerTableOf(before), agent: writerTableOf(before) },
  );
  const { moves, reopens } = uniteTables(now, before);
  expect(united).toEqual({ controller: { moves, reopens }, agent: writerTableOf(before) });
});
