import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ChartModel } from "#machines/lib/describe.ts";
import type { Writer } from "#machines/lib/meta.ts";
import { nextMoves } from "#machines/lib/reach.ts";
import { ask } from "../browser/api.ts";
import { layOutChart, stateHeight } from "../model/chart.ts";

export interface ChartProps {
  /** Name of the statechart, e.g. `workflow-run`. */
  readonly chart: string;
  /** Whose chart it is; another one begins anew. */
  readonly of: string;
  readonly state: string;
  readonly reason: string | undefined;
}

const writerNames: Readonly<Record<Writer, string>> = {
  scheduler: "the scheduler",
  agent: "the agent in the Runtime Pod",
  controller: "the controller",
  user: "you, or any user with permission",
};

/** The statechart of an object, with where it is, where it has been, and what can come next. */
export function Chart({ chart, of, state, reason }: ChartProps) {
  const model = useCharts()?.[chart];
  const seen = useSeen(of, state);
  const placed = useMemo(
    () => model && layOutChart(model, state, reason, seen.split(" ")),
    [model, state, reason, seen],
  );
  if (model === undefined || placed === undefined) return <p class="dim empty">Loading…</p>;
  const next = nextMoves(model, state);
  return (
    <section aria-label="Statechart">
      <p>{model.states.find(({ name }) => name === state)?.description}</p>
      <div class="graph">
        <svg
          class="chart"
          width={placed.width}
          height={placed.height}
          viewBox={`0 ${placed.top} ${placed.width} ${placed.height}`}
          role="img"
          aria-label={`${state}, after ${
            placed.states
              .filter((one) => one.standing === "passed")
              .map((one) => one.name)
              .join(", ") || "nothing"
          }`}
        >
          <defs>
            <marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="5" markerHeight="5" orient="auto">
              <path d="M0 0 8 4 0 8Z" />
            </marker>
          </defs>
          {placed.moves.map(({ from, to, path, isTaken, events }) => (
            <path key={`${from} ${to}`} class={isTaken ? "edge taken" : "edge"} d={path} marker-end="url(#arrow)">
              <title>{`${from} → ${to}: ${events.join(", ")}`}</title>
            </path>
          ))}
          {placed.states.map(({ name, description, standing, x, y, width }) => (
            <g key={name} class={`state ${standing}`} transform={`translate(${x} ${y})`}>
              <title>{description}</title>
              <rect width={width} height={stateHeight} rx="8" />
              <text x={width / 2} y={stateHeight / 2 + 5} text-anchor="middle">
                {name}
              </text>
            </g>
          ))}
        </svg>
      </div>
      {next.length === 0 ? (
        <p class="dim">{state} is a final state.</p>
      ) : (
        <table class="next">
          <thead>
            <tr>
              <th scope="col">Next state</th>
              <th scope="col">When</th>
              <th scope="col">Sent by</th>
            </tr>
          </thead>
          <tbody>
            {next.map(({ id, event, to, description, writers }) => (
              <tr key={id}>
                <th scope="row">
                  {to} <small>{event}</small>
                </th>
                <td>{description}</td>
                <td>{writers.map((writer) => writerNames[writer]).join(", ")}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

/** States of one object since it is shown here, in their order, with blanks between. */
function useSeen(of: string, state: string): string {
  const seen = useRef({ of, states: [state] });
  if (seen.current.of !== of) seen.current = { of, states: [state] };
  if (seen.current.states.at(-1) !== state) seen.current.states.push(state);
  return seen.current.states.join(" ");
}

type Charts = Readonly<Record<string, ChartModel>>;

let charts: Promise<Charts> | undefined;

function useCharts(): Charts | undefined {
  const [found, setFound] = useState<Charts>();
  useEffect(() => {
    charts ??= ask<Charts>("GET", "/api/charts");
    charts.then(setFound, () => {
      charts = undefined;
    });
  }, []);
  return found;
}
