import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { GraphJob, PlacedGraph, PlacedJob } from "../model/job-graph.ts";
import { lookOf } from "../model/phases.ts";
import { PhaseSign } from "./phase.tsx";
import { Duration } from "./time.tsx";

interface Props {
  readonly graph: PlacedGraph;
  readonly selected: string | undefined;
  /** Address of a job. */
  readonly href: (job: string) => string;
}

/** The jobs of a WorkflowRun, what waits for what, and how far each is. */
export function JobGraph({ graph, selected, href }: Props) {
  const phases = new Map(graph.jobs.map(({ id, status }) => [id, status?.phase ?? "Waiting"]));
  return (
    <nav class="graph" aria-label="Jobs">
      <div class="canvas" style={{ width: `${graph.width}px`, height: `${graph.height}px` }}>
        <svg width={graph.width} height={graph.height} aria-hidden="true">
          {graph.edges.map(({ from, to, path }) => (
            <path
              key={`${from} ${to}`}
              class={hasEnded(phases.get(from) as JobStatus["phase"]) ? "edge done" : "edge"}
              d={path}
            />
          ))}
        </svg>
        {graph.jobs.map((job) => (
          <JobBox key={job.id} job={job} selected={selected} href={href} />
        ))}
      </div>
    </nav>
  );
}

function JobBox({ job, selected, href }: { readonly job: PlacedJob } & Omit<Props, "graph">) {
  const { id, status, instances, x, y, width, height } = job;
  const phase = status?.phase ?? "Waiting";
  const isSelected = selected === id || instances.some(([instance]) => instance === selected);
  return (
    <div
      class={`job ${lookOf(phase)}${isSelected ? " selected" : ""}`}
      style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}
    >
      <a href={href(id)} {...(isSelected && { "aria-current": "true" as const })}>
        <PhaseSign phase={phase} />
        <span class="name">{id}</span>
        <Duration of={status} />
        <small>{detailOf(job)}</small>
      </a>
      {instances.length > 0 && (
        <div class="instances">
          {instances.map(([instance, { phase: each, matrix }]) => (
            <a
              key={instance}
              class={lookOf(each)}
              href={href(instance)}
              title={`${instance} ${each}\n${valuesOf(matrix)}`}
            >
              <span class="unseen">{`${instance} ${each}`}</span>
            </a>
          ))}
        </div>
      )}
    </div>
  );
}

/** How far the job is, in a few words. */
function detailOf({ status, instances, steps }: GraphJob): string {
  if (instances.length > 0) {
    const ended = instances.filter(([, { phase }]) => hasEnded(phase)).length;
    return `${ended} of ${instances.length} instances`;
  }
  if (status?.workflowRunName !== undefined) return "calls a Workflow";
  const all = status?.steps ?? [];
  const current = all.find(({ phase }) => phase === "Running" || phase === "Suspended" || phase === "Failed");
  if (current !== undefined) return current.name;
  const count = Math.max(all.length, steps.length);
  return count === 1 ? "1 step" : `${count} steps`;
}

/** The values of an instance of a matrix: `os: linux, node: 24`. */
export function valuesOf(matrix: unknown): string {
  if (typeof matrix !== "object" || matrix === null) return "";
  const text = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));
  return Object.entries(matrix)
    .map(([name, value]) => `${name}: ${text(value)}`)
    .join(", ");
}
