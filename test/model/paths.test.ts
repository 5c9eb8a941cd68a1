import { afterAll, describe, expect, test } from "vitest";
import { stableJson } from "#util/json.ts";
import { coverageOf, coverageTable } from "./coverage.ts";
import { everyPath, sampleInputs, walkRoutes } from "./every-path.ts";
import { ListedReasons } from "./listed-reasons.ts";
import { modelled } from "./models.ts";
import { Replay } from "./replay.ts";
import { count, coveringPaths } from "./walk.ts";

/** Either all paths are also replayed through the status (`.ci/full model`), or one in five. */
const statusShare = process.env.KRT_MODEL === "full" ? 1 : 5;

const rows: string[][] = [];
afterAll(() => {
  process.stdout.write(coverageTable(rows));
});

describe.each(modelled)("$name", (lifecycle) => {
  const { machine, walk } = lifecycle;
  const starts = [lifecycle.initial(), ...(walk.starts ?? [])];
  const covering = coveringPaths(lifecycle);
  const reasons = new ListedReasons(lifecycle);
  const replay = new Replay(lifecycle, (...taken) => reasons.tryIn(...taken));
  /** The final statuses of the paths on the pure machine, computed once for all tests. */
  let ends: string[][] | undefined;
  const pureEnds = () => {
    ends ??= covering.map((paths) => replay.run(paths, "memory").map((end) => stableJson(replay.statusOf(end))));
    return ends;
  };

  test("the statechart's events and samples match one to one", () => {
    const events = new Set(replay.statechart.transitions.map((transition) => transition.event));
    expect(Object.keys(walk.samples).sort()).toEqual([...events].sort());
    for (const samples of Object.values(walk.samples)) expect(samples.length).toBeGreaterThan(0);
  });

  test("the machine and the oracle have the same terminal states", () => {
    const terminal = replay.statechart.states.filter(({ tags }) => tags.includes("terminal"));
    expect(terminal.map(({ name }) => name).sort()).toEqual(lifecycle.oracle.terminal.toSorted());
  });

  test("every generated path keeps the invariants on the pure machine", () => {
    expect(pureEnds().flat()).toHaveLength(count(covering));
  });

  test("the paths cover every state, transition and guard outcome", () => {
    expect([...replay.states].sort()).toEqual(replay.statechart.states.map((state) => state.name).sort());
    expect([...replay.taken].sort()).toEqual(replay.statechart.transitions.map((transition) => transition.id).sort());
    expect([...replay.rejected].sort()).toEqual([...replay.rejectable].sort());
  });

  test("every reachable path is walked", () => {
    const reachable = everyPath(machine, walk, starts, sampleInputs(walk));
    const walked = walkRoutes(machine, replay, reachable.values());
    rows.push(coverageOf("pure", replay, `${walked.size}/${reachable.size}`));
    expect([...reachable.keys()].filter((path) => !walked.has(path)).slice(0, 20)).toEqual([]);
    expect(reachable.size, "fewer paths are reachable than before").toBeGreaterThanOrEqual(walk.minimumPaths);
  });

  // These statecharts store no phase. For the attempt, restart.test.ts crashes the agent at every step instead.
  if (lifecycle.persistence === undefined) return;

  test("each transition can record every reason that it lists", () => {
    pureEnds();
    expect(reasons.unrecorded()).toEqual([]);
  });

  test("a path ends the same when each step goes through the status", () => {
    const stored = new Replay(lifecycle);
    for (const [index, paths] of covering.entries()) {
      if (index % statusShare !== 0) continue;

      const storedEnds = stored.run(paths, "status").map((end) => stableJson(stored.statusOf(end)));
      expect(storedEnds).toEqual(pureEnds()[index]);
    }
  });
});
