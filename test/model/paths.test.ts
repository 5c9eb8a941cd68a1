import { afterAll, describe, expect, test } from "vitest";
import { stableJson } from "#api/json.ts";
import { coverageOf, coverageTable } from "./coverage.ts";
import { modelled } from "./models.ts";
import { Replay } from "./replay.ts";
import { count, coveringPaths, simplePaths } from "./walk.ts";

/** The maximum number of simple paths to replay per statechart. */
const simplePathLimit = 5000;

/** Either all paths are also replayed through the status (`npm run test:model:full`), or one in five. */
const statusShare = process.env.KRT_MODEL === "full" ? 1 : 5;

const rows: string[][] = [];
afterAll(() => {
  process.stdout.write(coverageTable(rows));
});

describe.each(modelled)("$name", (each) => {
  const { machine, walk, minimums } = each;
  const starts = [each.initial(), ...(walk.starts ?? [])];
  const covering = coveringPaths(machine, walk, starts);
  const simple = simplePaths(machine, walk, each.initial(), simplePathLimit);
  const replay = new Replay(each);
  /** The final statuses of the paths on the pure machine, computed once for all tests. */
  let ends: string[][] | undefined;
  const pureEnds = () => {
    ends ??= [...covering, ...simple].map((paths) =>
      replay.run(paths, "memory").map((end) => stableJson(replay.statusOf(end))),
    );
    return ends;
  };

  test("the statechart's events and samples match one to one", () => {
    const events = new Set(replay.chart.transitions.map((transition) => transition.event));
    expect(Object.keys(walk.samples).sort()).toEqual([...events].sort());
    for (const samples of Object.values(walk.samples)) expect(samples.length).toBeGreaterThan(0);
  });

  test("every generated path keeps the invariants on the pure machine", () => {
    expect(pureEnds().flat()).toHaveLength(count(covering) + count(simple));
  });

  test("the paths cover every state, transition and guard outcome", () => {
    expect([...replay.states].sort()).toEqual(replay.chart.states.map((state) => state.name).sort());
    expect([...replay.taken].sort()).toEqual(replay.chart.transitions.map((transition) => transition.id).sort());
    expect([...replay.refused].sort()).toEqual([...replay.refusable].sort());
  });

  test("the walk has not shrunk", () => {
    expect(replay.states.size).toBeGreaterThanOrEqual(minimums.states);
    expect(replay.taken.size).toBeGreaterThanOrEqual(minimums.transitions);
    expect(replay.refused.size).toBeGreaterThanOrEqual(minimums.refusals);
    expect(count(covering)).toBeGreaterThanOrEqual(minimums.coveringPaths);
    expect(count(simple)).toBeGreaterThanOrEqual(minimums.simplePaths);
    rows.push(coverageOf("pure", replay, count(covering) + count(simple)));
  });

  // The attempt's statechart has no status. restart.test.ts crashes its agent at every step instead.
  if (each.persistence === undefined) return;
  test("a path ends the same when each step goes through the status", () => {
    const stored = new Replay(each);
    for (const [index, paths] of [...covering, ...simple].entries()) {
      if (index % statusShare !== 0) continue;
      const storedEnds = stored.run(paths, "status").map((end) => stableJson(stored.statusOf(end)));
      expect(storedEnds).toEqual(pureEnds()[index]);
    }
    rows.push(
      coverageOf("status", stored, count([...covering, ...simple].filter((_, index) => index % statusShare === 0))),
    );
  });
});
