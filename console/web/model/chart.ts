import { Graph, layout } from "@dagrejs/dagre";
import type { ChartModel } from "#machines/lib/describe.ts";
import { passedStates, reachable } from "#machines/lib/reach.ts";
import { curve, type Edge } from "./job-graph.ts";

/** How a state stands to the one that an object is in. */
export type StateRelation = "now" | "passed" | "ahead" | "out";

export interface PlacedState {
  readonly name: string;
  readonly description: string;
  readonly standing: StateRelation;
  readonly x: number;
  readonly y: number;
  readonly width: number;
}

/** All transitions from one state to another, as one arrow. */
export interface PlacedMove {
  readonly from: string;
  readonly to: string;
  readonly path: string;
  readonly isTaken: boolean;
  readonly events: readonly string[];
}

export interface PlacedChart {
  readonly width: number;
  /** The upper edge: 0, or less. */
  readonly top: number;
  readonly height: number;
  readonly states: readonly PlacedState[];
  readonly moves: readonly PlacedMove[];
}

/** Height of a state in pixels. */
export const stateHeight = 32;
const characterWidth = 8;

/** Computes the position of each state. `seen` lists the observed states in order, ending with the current state. */
export function layOutChart(
  model: ChartModel,
  state: string,
  reason: string | undefined,
  seen: readonly string[],
): PlacedChart {
  const certain = [...passedStates(model, state, reason), state];
  const steps = new Set([certain, seen].flatMap((way) => way.slice(1).map((to, index) => `${way[index]} ${to}`)));
  const passed = new Set([...certain, ...seen]);
  const ahead = reachable(model, state, () => true);
  const standingOf = (name: string): StateRelation =>
    name === state ? "now" : passed.has(name) ? "passed" : ahead.has(name) ? "ahead" : "out";
  const graph = new Graph().setGraph({ rankdir: "LR", nodesep: 20, ranksep: 48, marginx: 6, marginy: 6 });
  graph.setDefaultEdgeLabel(() => ({}));
  for (const { name } of model.states) {
    graph.setNode(name, { width: name.length * characterWidth + 28, height: stateHeight });
  }
  const pairs = Map.groupBy(
    model.transitions.filter(({ moves }) => moves),
    ({ from, to }) => `${from} ${to}`,
  );
  for (const [first] of pairs.values()) if (first !== undefined) graph.setEdge(first.from, first.to);
  layout(graph);
  const size = graph.graph() as { width?: number; height?: number };
  // Arrows may lead around everything.
  const heights = graph.edges().flatMap(({ v, w }) => (graph.edge(v, w) as Edge).points.map(({ y }) => y));
  const top = Math.min(0, ...heights.map((y) => y - 6));
  return {
    width: size.width ?? 0,
    top,
    height: Math.max(size.height ?? 0, ...heights.map((y) => y + 6)) - top,
    states: model.states.map(({ name, description }) => {
      const { x, y, width } = graph.node(name) as { x: number; y: number; width: number };
      return { name, description, standing: standingOf(name), x: x - width / 2, y: y - stateHeight / 2, width };
    }),
    moves: [...pairs.values()].flatMap((group) => {
      const [first] = group;
      if (first === undefined) return [];
      const { from, to } = first;
      const { points } = graph.edge(from, to) as Edge;
      const isTaken = steps.has(`${from} ${to}`);
      return [{ from, to, path: curve(points), isTaken, events: group.map(({ event }) => event) }];
    }),
  };
}
