import { hasEnded } from "#api/workflows/phases.ts";
import { isRejectedJob } from "#api/workflows/summary.ts";
import { displayPhase, groupPhase } from "#sdk/workflows/display-phase.ts";
import { hasFailed, matrixValues } from "#sdk/workflows/failures.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import type { GraphJob, PlacedGraph, PlacedJob } from "../model/job-graph.ts";
import { phaseStyleOf } from "../model/phases.ts";
import { fillTitle } from "../model/titles.ts";
import { PhaseIcon } from "./phase.tsx";
import { Duration } from "./time.tsx";
import { ZoomPane } from "./zoom-pane.tsx";

interface Props {
  readonly graph: PlacedGraph;
  readonly selected: string | undefined;
  /** Returns the URL of a job. */
  readonly href: (job: string) => string;
}

/** Shows the jobs of a WorkflowRun with their dependencies and progress. */
export function JobGraph({ graph, selected, href }: Props) {
  const failed = graph.jobs.find(({ status }) => status?.phase === "Failed");
  return (
    <ZoomPane width={graph.width} height={graph.height} startAt={failed}>
      <Edges graph={graph} />
      <nav aria-label="Job graph" {...useRovingFocus()}>
        {graph.jobs.map((job) => (
          <JobBox key={job.id} job={job} selected={selected} href={href} />
        ))}
      </nav>
    </ZoomPane>
  );
}

/** The dependencies, and the frames around the jobs that share them. */
export function Edges({ graph }: Pick<Props, "graph">) {
  const endedIds = new Set(graph.jobs.filter(({ status }) => hasEnded(status?.phase)).map(({ id }) => id));
  const isDone = (from: string) =>
    (graph.groups.find(({ ids }) => ids[0] === from)?.ids ?? [from]).every((id) => endedIds.has(id));
  return (
    <svg width={graph.width} height={graph.height} aria-hidden="true">
      {graph.groups.map(({ ids, x, y, width, height }) => (
        <rect key={ids[0]} class="edge" x={x} y={y} width={width} height={height} rx={12} />
      ))}
      {graph.edges.map(({ from, to, path }) => (
        <path key={`${from} ${to}`} class={isDone(from) ? "edge done" : "edge"} d={path} />
      ))}
    </svg>
  );
}

function JobBox({ job, selected, href }: { readonly job: PlacedJob } & Omit<Props, "graph">) {
  const { id, status, instances, x, y, width, height } = job;
  const members = instances.map(([, instance]) => displayPhase(instance));
  const phase = status === undefined ? "Waiting" : groupPhase(displayPhase(status), members);
  const isSelected = selected === id || instances.some(([instance]) => instance === selected);
  return (
    <div
      class={`job ${phaseStyleOf(phase)}${isSelected ? " selected" : ""}`}
      style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}
    >
      <a href={href(id)} {...(isSelected && { "aria-current": "true" as const })}>
        <PhaseIcon phase={phase} />
        <span class="name">{id}</span>
        <Duration of={status} />
        <small>{detailOf(job)}</small>
      </a>
      {instances.length > 0 && (
        <div class="instances">
          {instances.map(([instance, instanceStatus]) => (
            <span
              key={instance}
              class={phaseStyleOf(displayPhase(instanceStatus))}
              title={`${instance} ${displayPhase(instanceStatus)}\n${matrixValues(instanceStatus.matrix)}`}
            />
          ))}
        </div>
      )}
    </div>
  );
}

/** Summarizes a job's progress in a few words. */
function detailOf({ status, instances, steps }: GraphJob): string {
  if (instances.length > 0) {
    const endedCount = instances.filter(([, { phase }]) => hasEnded(phase)).length;
    const failed = instances.filter(([, { phase }]) => phase === "Failed").length;
    const rejected = instances.filter(([, instance]) => isRejectedJob(instance)).length;
    if (rejected > 0 && failed > rejected) return `${failed - rejected} failed, ${rejected} rejected`;
    if (rejected > 0) return `${rejected} of ${instances.length} instances rejected`;
    if (failed > 0) return `${failed} of ${instances.length} instances failed`;
    return `${endedCount} of ${instances.length} instances`;
  }

  if (status !== undefined && isRejectedJob(status)) return "rejected";
  if (status?.batchName !== undefined) return "runs a Batch";
  if (status?.workflowRunName !== undefined) return "calls a Workflow";
  if (status?.phase === "Skipped") return "skipped";

  const allSteps = status?.steps ?? [];
  const current = allSteps.find((step) => step.phase === "Running" || step.phase === "Suspended" || hasFailed(step));
  if (current !== undefined)
    return fillTitle(steps.find(({ name }) => name === current.name)?.title ?? current.name, {});

  const count = Math.max(allSteps.length, steps.length);
  if (count === 0) return "";
  return count === 1 ? "1 step" : `${count} steps`;
}
