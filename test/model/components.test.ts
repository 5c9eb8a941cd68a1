import { afterAll, describe, expect, test } from "vitest";
import { arrangedPaths, cover, coveredBy, nameOf } from "./arranged-paths.ts";
import { arrangedStatecharts, arrangementsOf } from "./arrangements/index.ts";
import { coverageOf, coverageTable } from "./coverage.ts";
import { modelled } from "./models.ts";
import { judge, play } from "./play.ts";
import { Replay } from "./replay.ts";

/** Whether to run all paths that can be arranged (`.ci/full model`), or only enough to cover everything. */
const isFull = process.env.KRT_MODEL === "full";

const replays = new Map(modelled.map((lifecycle) => [lifecycle.name, new Replay(lifecycle)]));
const played = new Map<string, number>();
afterAll(() => {
  const rows = [...replays].map(([statechart, replay]) =>
    coverageOf("components", replay, played.get(statechart) ?? 0),
  );
  process.stdout.write(coverageTable(rows));
});

test("every statechart has arrangements, and none are obsolete", () => {
  expect([...arrangedStatecharts].sort()).toEqual(modelled.map(({ name }) => name).sort());
});

describe.each(modelled)("$name", (lifecycle) => {
  const { name } = lifecycle;
  const arrangements = arrangementsOf(name);
  const replay = new Replay(lifecycle);
  const all = arrangedPaths(lifecycle, arrangements);
  const paths = isFull ? all : cover(all);

  test("the statechart's events and arrangements match one to one", () => {
    const events = new Set(replay.statechart.transitions.map(({ event }) => event));
    expect([...arrangements.events].sort()).toEqual([...events].sort());
  });

  test("the arrangeable paths cover every transition", () => {
    const covered = new Set(paths.flatMap(coveredBy));
    expect(replay.statechart.transitions.map(({ id }) => id).filter((id) => !covered.has(id))).toEqual([]);
  });

  test.each(paths.map((path) => [nameOf(path), path] as const))("%s", async (_, path) => {
    judge(await play(lifecycle, arrangements, path), replays);
    played.set(name, (played.get(name) ?? 0) + 1);
  });

  test("the real components reached every state and took every transition", () => {
    const { taken, states } = replays.get(name) ?? replay;
    expect([...taken].sort()).toEqual(replay.statechart.transitions.map(({ id }) => id).sort());
    expect([...states].sort()).toEqual(replay.statechart.states.map((state) => state.name).sort());
  });
});
