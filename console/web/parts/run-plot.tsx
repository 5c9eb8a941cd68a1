import { lookupName } from "#api/archive-api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import { runPath } from "../model/paths.ts";
import { lookOf, runOutcome } from "../model/phases.ts";
import { span } from "../model/times.ts";
import { PhaseSign } from "./phase.tsx";

export const plottedRuns = 30;

/** Plots the duration and result of the latest finished runs. `runs` has the newest run first. */
export function RunPlot({ runs }: { readonly runs: readonly WorkflowRun[] }) {
  const focus = useRovingFocus();
  const finished = runs.filter(({ status }) => status?.completionTime !== undefined).slice(0, plottedRuns);
  const bars = finished.toReversed().map((run) => {
    const { completionTime = "", startTime = completionTime } = run.status ?? {};
    return {
      run,
      outcome: runOutcome(run.status),
      ms: Math.max(0, Date.parse(completionTime) - Date.parse(startTime)),
    };
  });
  if (bars.length === 0) return null;
  const longest = Math.max(1, ...bars.map(({ ms }) => ms));
  const succeeded = bars.filter(({ outcome }) => outcome === "Succeeded").length;
  return (
    <figure class="run-plot">
      <small class="dim">{span(longest)}</small>
      <nav aria-label="Duration and result" {...focus}>
        {bars.map(({ run, outcome, ms }) => {
          const { namespace = "", name, uid } = run.metadata;
          const label = `${name}: ${outcome} after ${span(ms)}`;
          return (
            <a
              key={uid}
              class={lookOf(outcome)}
              href={runPath(namespace, lookupName(run))}
              title={label}
              aria-label={label}
            >
              <span style={{ height: `${Math.max(2, (100 * ms) / longest)}px` }} />
              <PhaseSign phase={outcome} silent />
            </a>
          );
        })}
      </nav>
      <figcaption class="dim">
        Duration of recent runs, oldest first. {succeeded} of {bars.length} succeeded.
      </figcaption>
    </figure>
  );
}
