import { useMemo, useState } from "preact/hooks";
import { isFromArchive, lookupName } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { useGridFocus } from "../browser/grid-focus.ts";
import { runPath } from "../model/paths.ts";
import { phaseStyleOf, shownOutcome } from "../model/phases.ts";
import {
  durationScale,
  failsRun,
  foldedInstances,
  type GridCell,
  type GridRow,
  headingsOf,
  maxInstanceRows,
  scheduledAt,
  visibleInstances,
} from "../model/run-grid.ts";
import { localTime, span } from "../model/times.ts";
import { PhaseIcon } from "./phase.tsx";

interface Props {
  readonly runs: readonly WorkflowRun[];
  readonly rows: readonly GridRow[];
}

function durationOf({ status }: WorkflowRun): number | undefined {
  if (status?.completionTime === undefined) return undefined;

  const { completionTime, startTime = completionTime } = status;
  return Math.max(0, Date.parse(completionTime) - Date.parse(startTime));
}

const outcomeText = (outcome: string, ms: number | undefined): string =>
  ms === undefined ? outcome : `${outcome} after ${span(ms)}`;

export function GridTable({ runs, rows }: Props) {
  const focus = useGridFocus();
  const headings = headingsOf(runs);
  const scaleMs = durationScale(runs.flatMap((run) => durationOf(run) ?? []));
  return (
    <table aria-label="Jobs by run" {...focus}>
      <thead>
        <tr>
          <th scope="col">Job</th>
          {runs.map((run, column) => (
            <RunHeader key={run.metadata.uid} run={run} heading={headings[column]} scaleMs={scaleMs} />
          ))}
        </tr>
      </thead>
      {rows.map((row) => (
        <JobRows key={row.key} runs={runs} job={row} />
      ))}
    </table>
  );
}

interface RunHeaderProps {
  readonly run: WorkflowRun;
  readonly heading: string | undefined;
  readonly scaleMs: number;
}

function RunHeader({ run, heading, scaleMs }: RunHeaderProps) {
  const { namespace = "", name } = run.metadata;
  const outcome = shownOutcome(run);
  const ms = durationOf(run);
  const label = [
    `${name}: ${outcomeText(outcome, ms)}`,
    run.status?.displayName,
    run.spec.scheduledTime === undefined
      ? `created ${localTime(scheduledAt(run))}`
      : `scheduled for ${run.spec.scheduledTime}`,
    isFromArchive(run) && "archived",
  ]
    .filter(Boolean)
    .join(", ");
  // Users of voice control say the visible heading, so the accessible name must contain it.
  return (
    <th scope="col">
      <a
        class={phaseStyleOf(outcome)}
        href={runPath(namespace, lookupName(run))}
        title={label}
        aria-label={`${label}, ${heading}`}
        tabIndex={-1}
      >
        <small>{heading}</small>
        <span class="duration">
          {ms !== undefined && (
            <span
              class={ms > scaleMs ? "broken" : undefined}
              style={{ height: `${100 * Math.min(1, ms / scaleMs)}%` }}
            />
          )}
        </span>
        <PhaseIcon phase={outcome} silent />
      </a>
    </th>
  );
}

function JobRows({ runs, job }: Pick<Props, "runs"> & { readonly job: GridRow }) {
  const [isExpanded, setExpanded] = useState(false);
  const total = job.instances.length;
  const instances = visibleInstances(job, isExpanded);
  const more = total > maxInstanceRows ? `Show ${maxInstanceRows} of ${total}` : `Show all ${total}`;
  return (
    <tbody>
      <Row runs={runs} row={job} />
      {total > foldedInstances && (
        <tr key="fold">
          <th scope="row">
            <button type="button" aria-expanded={isExpanded} tabIndex={-1} onClick={() => setExpanded(!isExpanded)}>
              {isExpanded ? "Show fewer" : more} <span class="unseen">instances of {job.label}</span>
            </button>
          </th>
          {runs.map(({ metadata }) => (
            <td key={metadata.uid} />
          ))}
        </tr>
      )}
      {instances.map((instance) => (
        <Row key={instance.key} runs={runs} row={instance} />
      ))}
    </tbody>
  );
}

function Row({ runs, row }: Pick<Props, "runs"> & { readonly row: GridRow }) {
  return (
    <tr>
      <th scope="row" title={row.label}>
        <div>
          <span class="name">{row.title}</span> {row.failures > 0 && <small>{row.failures} failed</small>}
        </div>
      </th>
      {runs.map((run, column) => {
        const cell = row.cells.get(column);
        return <td key={run.metadata.uid}>{cell && <JobLink run={run} jobLabel={row.label} cell={cell} />}</td>;
      })}
    </tr>
  );
}

interface JobLinkProps {
  readonly run: WorkflowRun;
  readonly jobLabel: string;
  readonly cell: GridCell;
}

function JobLink({ run, jobLabel, cell }: JobLinkProps) {
  const { namespace = "", name } = run.metadata;
  const { id, phase, continued, durationMs, failure } = cell;
  const label = [
    `${jobLabel} in ${name}: ${outcomeText(phase, durationMs)}`,
    continued && phase === "Failed" && "The failure did not fail the run",
    failure?.message,
  ]
    .filter(Boolean)
    .join(". ");
  const href = runPath(namespace, lookupName(run), id, failure?.step);
  // One run that changes renders all cells again, so an unchanged cell reuses its elements.
  return useMemo(
    () => (
      <a class={failsRun(cell) ? "failed" : undefined} href={href} title={label} aria-label={label} tabIndex={-1}>
        <PhaseIcon phase={phase} silent />
      </a>
    ),
    [href, label],
  );
}
