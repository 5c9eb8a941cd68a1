import { markdownTable } from "#machines/lib/table.ts";
import type { Replay } from "./replay.ts";

const head = ["chart", "replay", "states", "transitions", "refusals", "paths", "events"];

/** Returns a replay's coverage of its statechart so far, as a row of the table that the model tests print. */
export function coverageOf(kind: "pure" | "components", replay: Replay, paths: number | string): string[] {
  const { name, states, transitions } = replay.statechart;
  const parts = [
    `${replay.states.size}/${states.length}`,
    `${replay.taken.size}/${transitions.length}`,
    `${replay.rejected.size}/${replay.rejectable.size}`,
  ];
  return [name, kind, ...parts, String(paths), String(replay.steps)];
}

export function coverageTable(rows: readonly string[][]): string {
  return `\n${markdownTable(head, rows)}\n`;
}
