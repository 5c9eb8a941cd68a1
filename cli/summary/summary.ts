import type { Run } from "#api/kinds/run.ts";
import type { StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { paint } from "#sdk/text.ts";
import { renderRun, renderTree } from "#sdk/workflows/tree.ts";
import { noneUsed, usedBy } from "#sdk/workflows/used-runs.ts";
import type { OrderOf } from "../progress/frame.ts";
import { workflowRunsOf } from "../progress/label.ts";
import type { Tails } from "../progress/tails.ts";
import { hasMultipleExecutions, type View } from "../progress/view.ts";
import { failureLines } from "./failures.ts";

export interface SummaryOptions {
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly color: boolean;
  readonly orderOf: OrderOf;
  /** The terminal's height. A taller tree collapses its successful parts into counts. */
  readonly height?: number;
}

/**
 * Formats the final summary: trees of jobs and steps with their outputs and artifacts, and then the failures. Lines are
 * not truncated.
 */
export function summaryLines(
  view: View,
  runs: readonly Run[],
  tails: Pick<Tails, "of" | "report">,
  options: SummaryOptions,
): string[] {
  const { orderOf, ...treeOptions } = options;
  const { now, color } = treeOptions;
  const failures = failureLines(runs, tails, hasMultipleExecutions(view), workflowRunsOf(view), continuedRuns(view));
  return [
    ...view.workflowRuns.flatMap((run) => {
      const order = orderOf(run.metadata.name);
      return renderTree(run, { ...treeOptions, used: view.used, ...(order === undefined ? {} : { order }) });
    }),
    ...view.runs.flatMap((run) => renderRun(run, { now, color })),
    ...(failures.length === 0 ? [] : ["", ...failures.map((line) => (color ? paint(line, "red") : line))]),
  ];
}

/**
 * Returns the names of the Runs whose failures are tolerated by `continue-on-error` on their step, their job or a
 * calling job.
 */
function continuedRuns({ workflowRuns, used = noneUsed }: View): Set<string> {
  const inRun = (run: WorkflowRun, level: number, isInherited: boolean): string[] =>
    Object.values(run.status?.jobs ?? {}).flatMap((job) => {
      const isContinued = isInherited || job.continued === true;
      const called = usedBy(job, used, level);
      return [...inSteps(job.steps, isContinued), ...(called ? inRun(called, level + 1, isContinued) : [])];
    });
  return new Set(workflowRuns.flatMap((run) => inRun(run, 1, false)));
}

function inSteps(steps: readonly StepStatus[] | undefined, isInherited: boolean): string[] {
  return (steps ?? []).flatMap(({ continued, runName, steps: inner }) => {
    const isContinued = isInherited || continued === true;
    return [...(isContinued && runName !== undefined ? [runName] : []), ...inSteps(inner, isContinued)];
  });
}
