import { useMemo } from "preact/hooks";
import type { WorkflowOutline } from "#console/protocol.ts";
import { layOutJobs } from "../model/job-graph.ts";

/** The jobs of a Workflow and their dependencies. The drawing shrinks to fit, and becomes a list on narrow screens. */
export function WorkflowGraph({ jobs }: Pick<WorkflowOutline, "jobs">) {
  const graph = useMemo(
    () =>
      layOutJobs(
        jobs.map(({ id }) => ({ id, status: undefined, instances: [], steps: [] })),
        jobs.map(({ id, needs }) => ({ id, needs, steps: [] })),
      ),
    [jobs],
  );
  return (
    <section class="outline" aria-label="Jobs">
      <svg class="card" viewBox={`0 0 ${graph.width} ${graph.height}`} height={graph.height + 16} aria-hidden="true">
        {graph.edges.map(({ from, to, path }) => (
          <path key={`${from} ${to}`} class="edge" d={path} />
        ))}
        {graph.jobs.map(({ id, x, y, width, height }, index) => (
          <foreignObject key={id} x={x} y={y} width={width} height={height}>
            <div title={id}>
              <strong>{id}</strong>
              <small>{jobs[index]?.detail}</small>
            </div>
          </foreignObject>
        ))}
      </svg>
      <ul>
        {jobs.map(({ id, detail, needs }) => (
          <li key={id}>
            <strong>{id}</strong> <small>{needs.length === 0 ? detail : `${detail}, needs ${needs.join(", ")}`}</small>
          </li>
        ))}
      </ul>
    </section>
  );
}
